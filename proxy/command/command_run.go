package command

import (
	"context"
	"flag"
	"log/slog"
	"os"
	"os/signal"
	"syscall"

	"rabbitonce/proxy/admin"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/process"
)

// plain is the setup of a command without flags.
func plain(run func(context.Context, *invocation) error) func(*flag.FlagSet) func(context.Context, *invocation) error {
	return func(*flag.FlagSet) func(context.Context, *invocation) error { return run }
}

func runCommand() Command {
	return Command{
		Name: "run", Short: "consume the queues and POST to the service (the default)",
		Long: `It ends after SIGTERM or SIGINT, when the requests under way have ended, within SHUTDOWN_GRACE. What is missing meanwhile, broker, store or service, is waited for.
Exit code 0; 1 when it cannot listen or has no use for a file that it needs; 2 when the configuration is wrong.`,
		Setup: plain(run),
	}
}

func run(ctx context.Context, c *invocation) error {
	ctx, stop := signal.NotifyContext(ctx, syscall.SIGTERM, syscall.SIGINT)
	defer stop()
	cfg, err := config.Load(c.environ, c.version)
	if err != nil {
		return err
	}
	log := slog.New(cfg.LogHandler(c.notes))
	slog.SetDefault(log)                // for what libraries print by themselves
	process.PaceHeap(os.Getenv("GOGC")) // the runtime's own, which it has read
	go process.PaceCores(ctx, os.Getenv("GOMAXPROCS"))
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
