package world

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing/fstest"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/command"
	"rabbitonce/proxy/command/host"
	"rabbitonce/proxy/config"
)

// SharedStore is the setting with which the world's store passes for a Redis server. Commands have it by default.
// Replicas need it only where their texts name the store or depend on its kind.
const SharedStore = "DEDUP_STORE=redis"

// ExitInterrupted is what a shell reports for a process that SIGINT has killed.
const ExitInterrupted = 128 + int(syscall.SIGINT)

// Call is a command line with its surroundings.
type Call struct {
	Args    []string  // without the program's name
	Environ []string  // NAME=VALUE, which override the world's settings
	Stdin   io.Reader // nil: it has ended, as in a script
	Beside  *Replica  // whose admin API is at ADMIN_ADDR; nil: the first replica that runs, if any
	Columns int       // the width of the terminal; 0: the output is none
}

// Result is what a command has printed, and how it ended.
type Result struct {
	Code           int
	Stdout, Stderr string
	Writes         []Write // both streams, in order
}

// Write is a piece of a command's output.
type Write struct {
	Stderr bool
	Text   string
}

// Command runs a command line, such as "inspect", "orders", to its end.
func (w *World) Command(args ...string) Result {
	w.t.Helper()
	return w.StartCommand(Call{Args: args}).Wait()
}

// Command is [World.Command] on this replica's machine, with the world's settings.
func (r *Replica) Command(args ...string) Result {
	r.world.t.Helper()
	return r.world.StartCommand(Call{Args: args, Beside: r}).Wait()
}

// RunningCommand is the process of a command.
type RunningCommand struct {
	world  *World
	call   Call
	peer   *Replica // its name on the network and at the store; it has no Process
	cancel context.CancelFunc
	gone   chan struct{}

	mu       sync.Mutex
	result   Result
	ended    bool // the result is final
	handlers []*signalHandler
}

// StartCommand runs a command line in the background.
func (w *World) StartCommand(call Call) *RunningCommand {
	w.t.Helper()
	if needsRealMachine(call.Args) {
		w.t.Fatalf("the command line %q does not run in the simulated world", call.Args)
	}

	ctx, cancel := context.WithCancel(context.Background())
	c := &RunningCommand{world: w, call: call, cancel: cancel, gone: make(chan struct{})}
	w.locked(func() {
		c.peer = &Replica{Name: fmt.Sprintf("%s-%d", operatorHost, len(w.commands)+1), world: w}
		w.commands = append(w.commands, c)
	})

	machine := host.Host{
		ControlGroup:       fstest.MapFS{}, // no memory limit
		Adjust:             c.adjust,
		Dial:               c.dialReplica,
		Input:              cmp.Or[io.Reader](call.Stdin, strings.NewReader("")),
		Notify:             c.notify,
		Columns:            call.Columns,
		NewFolder:          w.t.TempDir,
		NoPackagedSettings: true,
	}
	environ := w.environ([]string{SharedStore}, call.Environ)
	stdout := commandOutput{command: c}
	stderr := commandOutput{command: c, stderr: true}

	w.running.Go(func() {
		defer close(c.gone)
		c.exit(command.ExecuteOn(ctx, machine, version, call.Args, environ, stdout, stderr))
	})
	return c
}

// needsRealMachine reports whether a command line would open sockets that no host replaces.
func needsRealMachine(args []string) bool {
	if len(args) >= 2 && args[0] == "--env-file" {
		args = args[2:]
	}
	if len(args) == 0 || strings.HasPrefix(args[0], "--env-file") {
		return true
	}

	opensSockets := slices.Contains([]string{"run", "console", "verify", "create-store", "copy-records"}, args[0])
	return opensSockets && !slices.Equal(args[1:], []string{"--help"})
}

// Wait waits until the command has ended, for at most a day.
func (c *RunningCommand) Wait() Result {
	c.world.t.Helper()
	if !closedWithin(c.gone, 24*time.Hour) {
		c.world.t.Errorf("the command line %q does not end", c.call.Args)
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	return c.result
}

// Printed returns the output so far.
func (c *RunningCommand) Printed() []Write {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.result.Writes)
}

// Interrupt is Ctrl-C. It kills a command that does not catch SIGINT at the moment.
func (c *RunningCommand) Interrupt() {
	c.mu.Lock()
	handlers := slices.Clone(c.handlers)
	c.mu.Unlock()

	if len(handlers) == 0 {
		c.exit(ExitInterrupted)
	}
	for _, h := range handlers {
		h.interrupt()
	}
}

// exit ends the process, unless it has ended. Nothing that it has left running reaches the output or a server.
func (c *RunningCommand) exit(code int) {
	c.mu.Lock()
	if !c.ended {
		c.ended = true
		c.result.Code = code
	}
	c.mu.Unlock()

	c.world.locked(func() { c.peer.killed = true })
	c.world.Net.Kill(c.peer.Name)
	c.cancel()
}

// signalHandler is a subscription to SIGINT.
type signalHandler struct{ interrupt context.CancelFunc }

// notify is the command's signal.NotifyContext.
func (c *RunningCommand) notify(ctx context.Context, signals ...os.Signal) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	handler := &signalHandler{interrupt: func() { cancel(interruptError{}) }}

	c.mu.Lock()
	defer c.mu.Unlock()
	if slices.Contains(signals, os.Interrupt) {
		c.handlers = append(c.handlers, handler)
	}

	return ctx, func() {
		cancel(nil)

		c.mu.Lock()
		defer c.mu.Unlock()
		c.handlers = slices.DeleteFunc(c.handlers, func(h *signalHandler) bool { return h == handler })
	}
}

// interruptError is the cause that signal.NotifyContext gives for SIGINT.
type interruptError struct{}

func (interruptError) Error() string { return os.Interrupt.String() + " signal received" }

func (interruptError) Is(target error) bool { return target == context.Canceled }

// adjust connects a configuration that the command has read to the world.
func (c *RunningCommand) adjust(cfg *config.Config) {
	c.world.connect(cfg, c.peer.Name)
	cfg.Hostname = operatorHost

	if cfg.Dedup.Store != dedup.StoreMemory { // a memory store exists only inside a replica
		cfg.Dedup.Memory = func() *dedup.Memory { return c.world.Store.By(c.reachStore) }
	}
}

// reachStore is the way to the store. What SetStore sets for "operator" applies to every command.
func (c *RunningCommand) reachStore(ctx context.Context, trip func()) error {
	return c.peer.reachStoreAs(ctx, operatorHost, trip)
}

// dialReplica connects to an address of the machine that the command runs on.
func (c *RunningCommand) dialReplica(ctx context.Context, _, address string) (net.Conn, error) {
	if r := c.world.runningReplica(c.call.Beside); r != nil && address == r.Cfg.AdminAddr {
		address = adminAddress(r.Name)
	}
	return c.world.Net.Dial(ctx, c.peer.Name, address)
}

// runningReplica returns the wanted replica, or the first if that is nil. It returns nil unless that replica runs.
func (w *World) runningReplica(wanted *Replica) *Replica {
	w.mu.Lock()
	defer w.mu.Unlock()

	for _, r := range w.replicas {
		if !r.killed && (wanted == nil || wanted == r) {
			return r
		}
	}
	return nil
}

// commandOutput is the standard output or standard error of a command.
type commandOutput struct {
	command *RunningCommand
	stderr  bool
}

func (o commandOutput) Write(text []byte) (int, error) {
	o.command.mu.Lock()
	defer o.command.mu.Unlock()
	if o.command.ended {
		return len(text), nil
	}

	result := &o.command.result
	result.Writes = append(result.Writes, Write{Stderr: o.stderr, Text: string(text)})
	if o.stderr {
		result.Stderr += string(text)
	} else {
		result.Stdout += string(text)
	}
	return len(text), nil
}
