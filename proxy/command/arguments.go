package command

import (
	"flag"
	"fmt"
	"io"
	"strings"
)

// parse parses the flags in args, stores the positional arguments in call, and returns the function to run.
// The error is flag.ErrHelp if args ask for help.
func (c Command) parse(args []string, call *invocation) (action, error) {
	flags, run := c.declareFlags(call)
	positional, err := parseInterspersed(flags, args)
	if err != nil {
		return nil, err
	}
	if err := c.checkArgumentCount(len(positional)); err != nil {
		return nil, err
	}

	call.args = positional
	return run, nil
}

// declareFlags returns the command's flags, and the function to run once they are parsed. The values of the common
// flags go into call.
func (c Command) declareFlags(call *invocation) (*flag.FlagSet, action) {
	flags := flag.NewFlagSet(c.Name, flag.ContinueOnError)
	flags.SetOutput(io.Discard)

	if !c.noJSON {
		flags.BoolVar(&call.json, "json", false, "print JSON")
	}
	flags.StringVar(&call.envFile, "env-file", "",
		"read settings from `FILE`, with one NAME=value a line; the environment wins")

	run := c.setup(flags)
	return flags, run
}

// parseInterspersed parses flags before, between and after the positional arguments, and returns those arguments.
// Everything after "--" is positional.
func parseInterspersed(flags *flag.FlagSet, args []string) (positional []string, err error) {
	for {
		if err := flags.Parse(args); err != nil {
			return nil, err
		}

		rest := flags.Args()
		parsed := args[:len(args)-len(rest)]
		sawTerminator := len(parsed) > 0 && parsed[len(parsed)-1] == "--"
		if sawTerminator || len(rest) == 0 {
			return append(positional, rest...), nil
		}

		// Parse has stopped at a positional argument. Take it, and look for more flags after it.
		positional = append(positional, rest[0])
		args = rest[1:]
	}
}

// checkArgumentCount compares the number of positional arguments with the command's usage line, such as "QUEUE [ID]".
func (c Command) checkArgumentCount(count int) error {
	allowed := len(strings.Fields(c.Arguments))
	optional := strings.Count(c.Arguments, "[") // each optional argument is in brackets
	required := allowed - optional
	hasSubcommands := c.actions != nil

	switch {
	case required <= count && count <= allowed:
		return nil
	case hasSubcommands && count > allowed: // the extra argument may be a misspelt or misplaced subcommand
		return fmt.Errorf("write %s ACTION %s, with one of the actions below", c.Name, c.Arguments)
	case optional > 0:
		return fmt.Errorf("%s takes %d to %d argument(s), not %d", c.Name, required, allowed, count)
	}
	return fmt.Errorf("%s takes %d argument(s), not %d", c.Name, allowed, count)
}

// isInvalidValue reports whether a known flag has refused its value. Package flag has no error type for that.
func isInvalidValue(err error) bool { return strings.HasPrefix(err.Error(), "invalid value ") }
