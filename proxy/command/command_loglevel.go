package command

import (
	"context"
	"flag"
	"fmt"
	"net/http"

	"rabbitonce/proxy/admin"
)

func logLevelCommand() Command {
	return Command{
		Name: "log-level", Arguments: "[LEVEL]", Short: "show or change the level of the running process's log",
		Long: `LEVEL is debug, info, warn or error; without it the level in effect is printed. It tells the running process, at ADMIN_ADDR; a restart
goes back to LOG_LEVEL.
Exit code 0 when it is so; 1 when the process cannot be reached; 2 for a mistake in the command line or the configuration.`,
		Setup: func(flags *flag.FlagSet) func(context.Context, *invocation) error {
			asJSON := flags.Bool("json", false, "print JSON")
			return func(ctx context.Context, c *invocation) error {
				method, body := http.MethodGet, any(nil)
				if len(c.args) > 0 {
					method, body = http.MethodPut, admin.LevelAnswer{c.args[0]}
				}
				var answer admin.LevelAnswer
				err := admin.Call(ctx, c.environ, admin.CallTimeout, method, "/log-level", body, &answer)
				return printOrder(c.out, *asJSON, err, answer, func() { _, _ = fmt.Fprintln(c.out, answer.Level) })
			}
		},
	}
}
