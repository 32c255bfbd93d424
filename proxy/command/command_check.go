package command

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"time"

	"rabbitonce/proxy/answer"
	checkpkg "rabbitonce/proxy/check"
	"rabbitonce/proxy/config"
)

func checkCommand() Command {
	return Command{
		Name:  "check",
		Short: "check configuration, broker, queues, permissions, store and service; a line each",
		Long: `It needs the environment of the running process and not the process, which is asked when it is there; it takes no message, sends no request but health check and lookup, unless
--dry-request asks for one, and creates and changes nothing but, for a moment, a key of its own in the store. Everything is tried, even when something failed.
Levels: ok, info (to know), warn (works, and could cost something), FAIL (does not work).
Exit code 0 when nothing failed, 1 when something did, 2 when the configuration is wrong.`,
		Setup: func(flags *flag.FlagSet) func(context.Context, *invocation) error {
			timeout := flags.Duration("timeout", 10*time.Second, "bound on the whole check")
			rate := flags.Float64("rate", 0, "messages a second of all queues, for a forecast of the store's memory")
			var dry checkpkg.DryRequest
			flags.Func("dry-request", "POST this body to the service of each queue, with the header "+checkpkg.DryHeader+": true; @FILE reads it from a file", dry.Set)
			asJSON := flags.Bool("json", false, "print JSON")
			return func(ctx context.Context, c *invocation) error {
				if *timeout <= 0 || *rate < 0 {
					return answer.UsageError{"--timeout must be longer than 0, and --rate not negative"}
				}
				return check(ctx, c, *timeout, *rate, dry, *asJSON)
			}
		},
	}
}

// errCheckFailed and errCheckConfig end a check that has printed what is wrong.
var (
	errCheckFailed = errors.New("check: something failed")
	errCheckConfig = answer.UsageError{"check: the configuration is wrong"}
)

func check(ctx context.Context, c *invocation, timeout time.Duration, rate float64, dry checkpkg.DryRequest, asJSON bool) error {
	ctx, cancel := context.WithTimeoutCause(ctx, timeout, fmt.Errorf("not done within %v (--timeout)", timeout))
	defer cancel()
	cfg, problems := config.Parse(c.environ)
	cfg.Version = c.version
	all := checkpkg.InParallel(
		func() []checkpkg.Finding { return checkpkg.Config(cfg, problems) },
		func() []checkpkg.Finding { return checkpkg.Broker(ctx, cfg) },
		func() []checkpkg.Finding { return checkpkg.Store(ctx, cfg, rate) },
		func() []checkpkg.Finding { return checkpkg.Services(ctx, cfg, dry) },
		func() []checkpkg.Finding { return checkpkg.Process(ctx, c.environ, cfg) },
	)
	var err error
	if asJSON {
		err = answer.PrintJSON(c.out, map[string]any{"findings": all, "worst": checkpkg.Worst(all)})
	} else {
		err = checkpkg.PrintFindings(c.out, all)
	}
	switch {
	case err != nil:
		return err
	case len(problems) > 0:
		return errCheckConfig
	case checkpkg.Worst(all) == checkpkg.LevelFail:
		return errCheckFailed
	}
	return nil
}
