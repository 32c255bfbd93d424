package command

import (
	"context"
	"runtime"
)

func versionCommand() Command {
	return Command{
		Name:  "version",
		Short: "print the version",
		Long:  "Exit code 0.",
		setup: withoutFlags(printVersion),
	}
}

func printVersion(_ context.Context, c *invocation) error {
	build := map[string]string{
		"version": c.version,
		"go":      runtime.Version(),
		"os":      runtime.GOOS,
		"arch":    runtime.GOARCH,
	}
	return c.printResult(build, "rabbitonce "+c.version+"\n")
}
