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

func healthcheckCommand() Command {
	return Command{
		Name: "healthcheck", Short: "check that the process at HEALTH_ADDR is alive",
		Long:  "Requests /livez, for images without a shell. Exit code 0 if the process is alive; 1 if not.",
		setup: withoutFlags(healthcheck),
	}
}

func healthcheck(ctx context.Context, c *invocation) error {
	client, err := admin.OpenHealth(c.environ)
	if err == nil {
		_, err = client.Get(ctx, "/livez")
	}
	result := map[string]any{"alive": err == nil}
	if err != nil {
		err = fmt.Errorf("healthcheck: %w", err)
		result["problem"] = err.Error()
	}
	if c.json {
		return errors.Join(err, answer.PrintJSON(c, result))
	}
	return err
}

func waitCommand() Command {
	return Command{
		Name: "wait", Short: "wait until the running process consumes all of its queues",
		Long: `Polls /readyz and /status at HEALTH_ADDR, for scripts and for images without a shell. A paused queue is not consumed.
Without QUEUES, waits until the process can publish.
Exit code 0 once the process is ready; 1 after --timeout, with a list of what is missing.`,
		setup: func(flags *flag.FlagSet) action {
			timeout := flags.Duration("timeout", time.Minute, "maximum time to wait")
			processOnly := flags.Bool("process", false, "wait only until the process is running and not shutting down")
			return func(ctx context.Context, c *invocation) error { return waitReady(ctx, c, *timeout, *processOnly) }
		},
	}
}

func waitReady(ctx context.Context, c *invocation, timeout time.Duration, processOnly bool) error {
	const pollInterval = 200 * time.Millisecond
	if timeout <= 0 {
		return answer.Usagef("--timeout must be longer than 0")
	}
	client, err := admin.OpenHealth(c.environ)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	start := time.Now()
	missing := client.Missing(ctx, processOnly)
	for len(missing) > 0 && backoff.Sleep(ctx, pollInterval) == nil {
		if latest := client.Missing(ctx, processOnly); ctx.Err() == nil { // a poll that timed out would hide the real cause
			missing = latest
		}
	}
	took := time.Since(start).Round(time.Millisecond).String()
	result := map[string]any{"ready": len(missing) == 0, "took": took, "missing": append([]string{}, missing...)}
	if len(missing) > 0 {
		return errors.Join(fmt.Errorf("not ready within %v:\n  %s", timeout, strings.Join(missing, "\n  ")), c.printResult(result, ""))
	}
	return c.printResult(result, "ready after "+took+"\n")
}
