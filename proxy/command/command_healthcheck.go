package command

import (
	"context"
	"errors"
	"flag"
	"fmt"

	"rabbitonce/proxy/admin"
	answerpkg "rabbitonce/proxy/answer"
)

func healthcheckCommand() Command {
	return Command{
		Name: "healthcheck", Short: "ask the running process on HEALTH_ADDR whether it is alive; exit code 0 or 1",
		Setup: func(flags *flag.FlagSet) func(context.Context, *invocation) error {
			asJSON := flags.Bool("json", false, "print JSON")
			return func(ctx context.Context, c *invocation) error {
				err := healthcheck(ctx, c.environ)
				if !*asJSON {
					return err
				}
				answer := map[string]any{"alive": err == nil}
				if err != nil {
					answer["problem"] = err.Error()
				}
				return errors.Join(err, answerpkg.PrintJSON(c.out, answer))
			}
		},
	}
}

// healthcheck asks the process that runs with the same environment whether it is alive, for images without a shell.
func healthcheck(ctx context.Context, environ []string) error {
	c, err := admin.OpenHealth(environ)
	if err == nil {
		_, err = c.Get(ctx, "/livez")
	}
	if err != nil {
		return fmt.Errorf("healthcheck: %w", err)
	}
	return nil
}
