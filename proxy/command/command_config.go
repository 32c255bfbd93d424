package command

import (
	"context"
	"flag"

	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/config"
)

func configCommand() Command {
	return Command{
		Name: "config", Short: "list every variable: default, meaning, and what the environment sets it to",
		Long: `It reads the environment and connects to nothing. Passwords and other secrets, and whatever comes from a file, are shown as ***.
Whether the values make sense is for "rabbitonce check" to say. Exit code 0.`,
		Setup: func(flags *flag.FlagSet) func(context.Context, *invocation) error {
			onlySet := flags.Bool("set", false, "only variables that the environment sets")
			asJSON := flags.Bool("json", false, "print JSON")
			return func(_ context.Context, c *invocation) error {
				all := config.ListSettings(c.environ, *onlySet)
				if *asJSON {
					return answer.PrintJSON(c.out, map[string]any{"variables": all})
				}
				for _, s := range all {
					s.Print(c.out)
				}
				return nil
			}
		},
	}
}
