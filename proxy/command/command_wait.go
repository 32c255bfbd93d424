package command

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"strings"
	"time"

	"rabbitonce/proxy/admin"
	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/backoff"
)

func waitCommand() Command {
	return Command{
		Name: "wait", Short: "wait until the running process consumes all of its queues",
		Long: `It asks the process with the same HEALTH_ADDR, /readyz and /status, again and again: for images without a shell, and for scripts that
publish or measure only once messages flow. A queue that is paused is not consumed.
Exit code 0 as soon as it is so, 1 when it is not within --timeout; the text says what is missing.`,
		Setup: func(flags *flag.FlagSet) func(context.Context, *invocation) error {
			timeout := flags.Duration("timeout", time.Minute, "how long to wait at most")
			process := flags.Bool("process", false, "wait only until the process is there and takes no part in a shutdown")
			asJSON := flags.Bool("json", false, "print JSON")
			return func(ctx context.Context, c *invocation) error {
				if *timeout <= 0 {
					return answer.UsageError{"--timeout must be longer than 0"}
				}
				return waitReady(ctx, c, *timeout, *process, *asJSON)
			}
		},
	}
}

// askAgain is the pause between two questions.
const askAgain = 200 * time.Millisecond

func waitReady(ctx context.Context, c *invocation, timeout time.Duration, process, asJSON bool) error {
	client, err := admin.OpenHealth(c.environ)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	began := time.Now()
	missing := client.Missing(ctx, process)
	for len(missing) > 0 && backoff.Sleep(ctx, askAgain) == nil {
		if now := client.Missing(ctx, process); ctx.Err() == nil { // else it is only the time that is missing
			missing = now
		}
	}
	took := time.Since(began).Round(time.Millisecond)
	if len(missing) > 0 {
		err = fmt.Errorf("not ready within %v:\n  %s", timeout, strings.Join(missing, "\n  "))
	}
	switch {
	case asJSON:
		return errors.Join(err, answer.PrintJSON(c.out, map[string]any{"ready": err == nil, "took": took.String(), "missing": append([]string{}, missing...)}))
	case err == nil:
		_, err = fmt.Fprintf(c.out, "ready after %v\n", took)
	}
	return err
}
