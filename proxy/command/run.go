package command

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"os/signal"
	"syscall"

	"rabbitonce/proxy/admin"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/process"
)

func runCommand() Command {
	return Command{
		Name: "run", Short: "consume the queues and POST to the service (the default)",
		Long: `Waits for the broker, the store and the service while they are unavailable.
On SIGTERM or SIGINT, finishes the requests in flight and exits within SHUTDOWN_GRACE.
Exit code 0; 1 if it cannot listen or use a required file; 2 if the configuration is invalid.`,
		setup: withoutFlags(run), noJSON: true,
	}
}

func run(ctx context.Context, c *invocation) error {
	ctx, stop := signal.NotifyContext(ctx, syscall.SIGTERM, syscall.SIGINT)
	defer stop()
	cfg, err := config.Load(c.environ, c.version)
	if err != nil {
		handler := config.RequestedLogHandler(c.environ, c.stderr)
		if handler == nil {
			return err
		}
		slog.New(handler).Error("cannot start", "error", err.Error())
		return errors.Join(err, errLogged)
	}
	log := slog.New(cfg.LogHandler(c.stderr))
	slog.SetDefault(log)                // for libraries that log by themselves
	process.PaceHeap(os.Getenv("GOGC")) // not c.environ: the runtime has read the real environment
	process.LimitMemory(os.Getenv("GOMEMLIMIT"))
	process.UseOneCore(os.Getenv("GOMAXPROCS"))
	p, err := process.New(cfg, log)
	if err == nil {
		err = admin.NewServer(p).Run(ctx)
	}
	if err != nil {
		log.Error("cannot start", "error", err.Error())
		return errLogged
	}
	return nil
}
