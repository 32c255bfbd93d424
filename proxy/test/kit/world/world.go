package world

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/dedup"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/deadletters/redrive"
	"rabbitonce/proxy/output"
	"rabbitonce/proxy/test/kit/fakebroker"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/simnet"
)

// The default queue, and the addresses of the servers.
const (
	Queue             = "orders"
	DeadLetterQueue   = Queue + ".dead"
	BrokerAddress     = "broker:5672"
	ManagementAddress = "broker:15672"
	ServiceAddress    = "service:8080"
)

// version is that of the simulated program.
const version = "simulated"

// Options are for Run and New. The zero value is one queue with default settings, and a service that answers 200.
type Options struct {
	Environ   []string // NAME=VALUE, which override the defaults
	Broker    fakebroker.Options
	Arguments amqp.Table // of the queues that Run declares; they may override x-queue-type
	NoQueue   bool       // Run declares none

	Latency func(way int) func() time.Duration // see simnet.New; nil: 100 µs
	Written func(dedup.Written)                // is told each change of a record
	Log     func(replica string) *slog.Logger  // nil: World.Logs has all lines from LOG_LEVEL
}

// With returns the options with further settings, which override theirs.
func (o Options) With(settings ...string) Options {
	o.Environ = slices.Concat(o.Environ, settings)
	return o
}

// World is the surroundings of the replicas. Its methods are safe for concurrent use.
type World struct {
	Broker *fakebroker.Broker
	Net    *simnet.Network
	Store  *dedup.Memory
	Table  Table
	Began  time.Time

	t       *testing.T
	options Options
	config  config.Config
	running sync.WaitGroup // replicas and commands
	closing sync.Once
	ended   chan struct{} // closed when the replicas have ended

	mu           sync.Mutex
	replicas     []*Replica
	commands     []*RunningCommand
	lines        []Line
	requests     []Request
	seen         map[subject]int
	scripts      map[subject][]Reply
	handlers     map[string]func(Request) Reply // by method
	storeStates  map[string]StoreState          // by replica; "" for the others
	storeChanged chan struct{}
}

// Run runs a test in a bubble, in a world in which QUEUES are declared as quorum queues. It calls t.Parallel.
func Run(t *testing.T, options Options, test func(t *testing.T, w *World)) {
	t.Helper()
	t.Parallel()
	RunSerially(t, options, test)
}

// RunSerially is Run without t.Parallel. It is for a test that reads or changes the state of the whole process, and for
// a test that runs one world after another.
func RunSerially(t *testing.T, options Options, test func(t *testing.T, w *World)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := New(t, options)
		t.Cleanup(func() {
			if t.Failed() {
				w.report()
			}
		})
		for _, q := range w.config.Queues {
			if !options.NoQueue {
				w.Declare(q.Name, options.Arguments)
			}
		}
		test(t, w)
	})
}

// RunCase is Run in a subtest. It returns before the subtest has run.
func RunCase(t *testing.T, name string, options Options, test func(t *testing.T, w *World)) {
	t.Helper()
	t.Run(name, func(t *testing.T) { Run(t, options, test) })
}

// New returns a world without queues and replicas. It has to be called in a bubble.
func New(t *testing.T, options Options) *World {
	t.Helper()
	if options.Latency == nil {
		options.Latency = func(int) func() time.Duration { return func() time.Duration { return 100 * time.Microsecond } }
	}
	w := &World{
		Broker: fakebroker.New(options.Broker), Net: simnet.New(options.Latency), Began: time.Now(),
		t: t, options: options, ended: make(chan struct{}), storeChanged: make(chan struct{}), storeStates: map[string]StoreState{},
		seen: map[subject]int{}, scripts: map[subject][]Reply{}, handlers: map[string]func(Request) Reply{},
	}
	w.Store, w.config = dedup.SharedMemory(options.Written), w.parse(nil)
	w.Net.Serve(BrokerAddress, w.Broker.Serve)
	w.Net.Serve(ManagementAddress, serveHTTP(w.Broker.Management()))
	w.Net.Serve(ServiceAddress, w.serveService)
	w.Net.Serve(TableAddress, w.Table.serve)
	t.Cleanup(w.Close)
	return w
}

// RetryUnknown is the setting for a service that skips repeats.
const RetryUnknown = "FORWARD_ON_UNKNOWN=retry"

// Fails500 is the setting for a service that has saved nothing when it answers 500, so that the message is retried.
const Fails500 = "FORWARD_STATUS_FAIL=500"

// SeekManagement is the setting that leaves RABBITMQ_MANAGEMENT_URL unset. Without it or an address, a world reads no policies.
const SeekManagement = "RABBITMQ_MANAGEMENT_URL="

// environ returns the defaults, these further defaults, the world's settings and these settings. Of two with one name, the
// later holds.
func (w *World) environ(moreDefaults, settings []string) []string {
	defaults := []string{
		"RABBITMQ_URL=amqp://guest:guest@" + BrokerAddress + "/", "QUEUES=" + Queue, "DEDUP_STORE=memory",
		"FORWARD_URL=http://" + ServiceAddress + "/messages", "RABBITMQ_MANAGEMENT_URL=none",
	}
	byName := map[string]string{}
	for _, setting := range slices.Concat(defaults, moreDefaults, w.options.Environ, settings) {
		name, _, _ := strings.Cut(setting, "=")
		byName[name] = setting
	}

	if byName["DEDUP_STORE"] == SharedStore && byName["REDIS_URL"] == "" {
		byName["REDIS_URL"] = "REDIS_URL=redis://store:6379/0" // never dialled
	}
	return slices.Sorted(maps.Values(byName))
}

// parse reads the defaults, the world's settings and these.
func (w *World) parse(settings []string) config.Config {
	w.t.Helper()
	cfg, problems := config.Parse(w.environ(nil, settings)) // unlike Load, without reloads
	if len(problems) > 0 {
		w.t.Fatal(problems)
	}
	cfg.Version = version
	return *cfg
}

// Config returns the configuration of a process on this host, which reaches the broker and the service over the network.
func (w *World) Config(host string, settings ...string) *config.Config {
	w.t.Helper()
	cfg := w.config
	logsIn := slices.ContainsFunc(cfg.Queues, func(q config.Queue) bool { return q.Forward.Login != nil })
	if len(settings) > 0 || logsIn { // each process has its own session
		cfg = w.parse(settings)
	}
	cfg.Hostname, cfg.Queues = host, slices.Clone(cfg.Queues)
	w.connect(&cfg, host)
	return &cfg
}

// Reloading returns an adjustment for StartAdjusted: the replica has these settings, and reads their secret files again.
func (w *World) Reloading(host string, settings ...string) func(*config.Config) {
	return func(cfg *config.Config) {
		loaded, err := config.Load(w.environ(nil, settings), version)
		must.Succeed(w.t, err)

		loaded.Hostname = host
		loaded.Dedup.Memory = cfg.Dedup.Memory
		w.connect(loaded, host)
		*cfg = *loaded
	}
}

// connect makes a configuration reach the broker, the service and its table from a host of the network.
func (w *World) connect(cfg *config.Config, host string) {
	cfg.SetBrokerDialer(func(ctx context.Context, address string, limit time.Duration) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		return w.Net.Dial(ctx, host, address)
	})
	for i := range cfg.Queues {
		cfg.Queues[i].Forward.Dial = func(ctx context.Context, _, address string) (net.Conn, error) { return w.Net.Dial(ctx, host, address) }
		cfg.Queues[i].Table.Dial = tableDialer{w, host}
	}
}

func (w *World) locked(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

// Elapsed is the time since the world began.
func (w *World) Elapsed() time.Duration { return time.Since(w.Began) }

// Until sleeps until this time since the world began.
func (w *World) Until(d time.Duration) { time.Sleep(d - w.Elapsed()) }

// Await lets time pass in steps of 10 ms until a condition holds, for at most an hour.
func (w *World) Await(what string, holds func() bool) {
	w.t.Helper()
	for began := time.Now(); !holds(); time.Sleep(10 * time.Millisecond) {
		if time.Since(began) > time.Hour {
			w.t.Fatalf("%s: not within an hour", what)
		}
	}
}

// Declare declares a quorum queue, unless the arguments name another type.
func (w *World) Declare(queue string, arguments amqp.Table) {
	w.t.Helper()
	all := amqp.Table{"x-queue-type": "quorum"}
	maps.Copy(all, arguments)
	must.Succeed(w.t, w.Broker.Declare(queue, all))
}

// IDs returns n IDs: prefix-0, prefix-1 and so on.
func IDs(prefix string, n int) []string {
	all := make([]string, n)
	for i := range all {
		all[i] = fmt.Sprintf("%s-%d", prefix, i)
	}
	return all
}

// Message returns what Publish publishes for an ID.
func Message(id string) amqp.Publishing {
	return amqp.Publishing{MessageId: id, DeliveryMode: amqp.Persistent, Body: []byte("body of " + id)}
}

// Publish puts messages into the default queue, and reports whether the broker confirmed each within a second.
func (w *World) Publish(ids ...string) bool {
	all := true
	for _, id := range ids {
		confirmed := make(chan struct{})
		w.Broker.Publish(Queue, id, Message(id).Body, func() { close(confirmed) })
		all = closedWithin(confirmed, time.Second) && all
	}
	return all
}

// PublishTo puts any messages into a queue, which must take them. For an exchange, use the broker's Send.
func (w *World) PublishTo(queue string, messages ...amqp.Publishing) {
	w.t.Helper()
	for _, m := range messages {
		if !w.Broker.Send("", queue, m) {
			w.t.Errorf("%s does not take the message %q", queue, m.MessageId)
		}
	}
}

// Redrive runs the command for the first queue. With DryRun it is a listing.
func (w *World) Redrive(options redrive.Options) (redrive.Report, error) {
	cfg := w.Config("operator")
	r, err := redrive.Prepare(cfg, cfg.Queues[0], options, output.Syntax{Prefix: "--"})
	if err != nil {
		return redrive.Report{}, err
	}
	err = r.Run(context.Background(), &redrive.Output{Out: io.Discard})
	return r.Report, err
}

// ServeHTTPAt puts a server of the test at an address, in place of any other.
func (w *World) ServeHTTPAt(address string, handler http.Handler) {
	w.Net.Serve(address, serveHTTP(handler))
}

// SetDown begins or ends an outage of the server at an address: it refuses connections, and the open ones are cut. To stop the
// broker itself, use its Stop or Kill.
func (w *World) SetDown(address string, down bool) {
	w.Net.Refuse(address, down)
	if down {
		for _, leg := range w.Net.Legs("", address) {
			leg.Cut()
		}
	}
}

// lastWords is longer than any goroutine outlives its process.
const lastWords = 5 * time.Minute

// Close kills the commands, shuts the replicas down, and then the servers. The broker's queues can still be read.
func (w *World) Close() {
	w.closing.Do(func() {
		w.mu.Lock()
		replicas, commands := w.replicas, w.commands
		w.mu.Unlock()
		for _, c := range commands {
			c.exit(ExitInterrupted)
		}
		for _, r := range replicas {
			r.Terminate()
		}
		ended := make(chan struct{})
		go func() { defer close(ended); w.running.Wait() }()
		if !closedWithin(ended, time.Hour) { // heartbeats would go on for ever, and time with them
			stacks := make([]byte, 1<<20)
			panic(fmt.Sprintf("a replica does not end:\n%s", stacks[:runtime.Stack(stacks, true)]))
		}
		close(w.ended)
		w.Broker.Close()
		w.Net.Wait()
		time.Sleep(lastWords)
	})
}

func closedWithin(c <-chan struct{}, limit time.Duration) bool {
	select {
	case <-c:
		return true
	case <-time.After(limit):
		return false
	}
}
