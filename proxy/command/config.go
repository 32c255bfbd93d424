package command

import (
	"context"
	"flag"

	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/config"
)

func configCommand() Command {
	return Command{
		Name:  "config",
		Short: "list every variable with its default, meaning and current value",
		Long: `Reads the environment and connects to nothing. Secrets and values from files are shown as ***.
Use "rabbitonce check" to validate the values. Exit code 0.`,
		setup: func(flags *flag.FlagSet) action {
			onlySet := flags.Bool("set", false, "list only variables that are set")

			return func(_ context.Context, c *invocation) error {
				settings := config.ListSettings(c.environ, *onlySet)
				return printSettings(c, settings)
			}
		},
	}
}

func printSettings(c *invocation, settings []config.Setting) error {
	if c.json {
		return answer.PrintJSON(c, map[string]any{"variables": settings})
	}

	for _, setting := range settings {
		setting.Print(c)
	}
	return nil
}
