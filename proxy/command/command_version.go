package command

import (
	"context"
	"flag"
	"fmt"
	"runtime"

	"rabbitonce/proxy/answer"
)

func versionCommand() Command {
	return Command{
		Name: "version", Short: "print the version", Long: "Exit code 0.",
		Setup: func(flags *flag.FlagSet) func(context.Context, *invocation) error {
			asJSON := flags.Bool("json", false, "print JSON")
			return func(_ context.Context, c *invocation) error {
				if *asJSON {
					return answer.PrintJSON(c.out, map[string]string{"version": c.version, "go": runtime.Version(), "os": runtime.GOOS, "arch": runtime.GOARCH})
				}
				_, err := fmt.Fprintln(c.out, "rabbitonce", c.version)
				return err
			}
		},
	}
}
