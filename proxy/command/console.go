package command

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"net"

	"rabbitonce/dedup"
	"rabbitonce/proxy/admin/console"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/output"
)

const defaultConsolePort = 8088

const consoleHelp = `Listens on 127.0.0.1 and prints a URL with a random token. Anyone with that URL can read and change dead letters.

Shows QUEUE, or all of QUEUES. Needs the environment of the rabbitonce process, but not the process.
Saves the dead letters that it corrects or marks as done in the current folder, if it can.
Logs each dead letter that it changes. Ends with Ctrl-C, after an hour without use, or before its container runs out of memory.
Exit code 0; 1 if it cannot listen or memory is short; 2 for invalid arguments or configuration.`

func consoleCommand() Command {
	return Command{
		Name:      "console",
		Arguments: "[QUEUE]",
		Short:     "see, correct, retry and discard dead letters in a browser",
		Long:      consoleHelp,
		setup: func(flags *flag.FlagSet) action {
			port := flags.Int("port", defaultConsolePort, "listen on this `port`; 0 takes a free one")
			from := flags.String("from", "", fromUsage)
			replace := flags.Bool("replace", false, "first end your console that has the port (Linux)")

			return guardMemory(func(ctx context.Context, c *invocation) error { return runConsole(ctx, c, *port, *from, *replace) })
		},
	}
}

// runConsole opens the store and a loopback listener, and serves the console on it. fromQueue (--from) names the
// queue that holds the dead letters, or is "" for DEADLETTER_QUEUE.
func runConsole(ctx context.Context, c *invocation, port int, fromQueue string, replace bool) error {
	const maxPort = 65535
	if port < 0 || port > maxPort {
		return output.Usagef("--port: %d is not a port: use 1 to 65535, or 0 for a free one", port)
	}

	cfg, queues, err := c.loadConsoleQueues()
	if err != nil {
		return err
	}
	options := console.Options{
		Queues:        queues,
		From:          fromQueue,
		Process:       new(c.process()),
		SaveOriginals: canWriteHere(),
		Log:           slog.New(slog.NewTextHandler(c.stderr, nil)),
	}

	if cfg.Dedup.Store != dedup.StoreMemory { // a memory store exists only inside the running process
		options.Store, err = config.OpenStore(cfg)
		if err != nil {
			return err
		}
		defer func() { _ = options.Store.Close() }()
	}

	listener, err := console.Listen(ctx, port, replace)
	if err != nil {
		return err
	}
	return serveConsole(ctx, c, cfg, options, listener)
}

// serveConsole prints the console's URL, and serves until a signal arrives or the console stops itself.
// Stopping for lack of use is not a failure.
func serveConsole(
	ctx context.Context, c *invocation, cfg *config.Config, options console.Options, listener net.Listener,
) error {
	ctx, stop := c.untilSignal(ctx)
	defer stop()
	c.host.SurviveClosedOutput() // a retry or discard must end cleanly even if the terminal is gone

	server := console.New(cfg, options)
	url := server.URL(listener.Addr())
	text := "Open this in a browser. Ctrl-C ends the console.\n\n  " + url + "\n\n"
	_ = c.printResult(map[string]string{"url": url}, text) // a closed output must not end the console

	err := server.Serve(ctx, listener)
	if errors.Is(err, console.ErrIdle) {
		_, _ = fmt.Fprintln(c.stderr, err)
		return nil
	}
	return err
}

// loadConsoleQueues loads the configuration and the queues to show: the one that the argument names, or else all.
func (c *invocation) loadConsoleQueues() (*config.Config, []config.Queue, error) {
	if len(c.args) == 1 {
		cfg, queue, err := c.loadQueue()
		return cfg, []config.Queue{queue}, err
	}

	cfg, err := c.loadConfig()
	if err != nil {
		return nil, nil, err
	}
	if len(cfg.Queues) == 0 {
		return nil, nil, output.Usagef("QUEUES is not set, so there are no dead letters to show")
	}
	return cfg, cfg.Queues, nil
}
