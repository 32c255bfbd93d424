package command

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"slices"
	"strings"

	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/internal/tools/host"
)

// Exit codes of the program.
const (
	ExitOK     = 0
	ExitFailed = 1
	ExitUsage  = 2 // invalid arguments or configuration
)

// Command is one subcommand of the program.
type Command struct {
	Name      string
	Arguments string // as in the usage line: "QUEUE ID", or "[LEVEL]" if optional
	Short     string // shown in the list of commands
	Long      string // shown in the command's help

	// setup declares the command's flags, except --json and --env-file, and returns the function to run once they are
	// parsed.
	setup   func(*flag.FlagSet) action
	noJSON  bool      // the command has no --json
	actions []Command // subcommands, each with its full name, such as "dead-letters list"
}

// action does the work of a command, after its flags and arguments have been parsed.
type action func(context.Context, *invocation) error

// withoutFlags returns the setup function of a command that has no flags of its own.
func withoutFlags(run action) func(*flag.FlagSet) action {
	return func(*flag.FlagSet) action { return run }
}

// errLogged marks a failure that the command has already logged, so that it is not printed again.
var errLogged = errors.New("see the log")

// Commands returns all commands except help, in the order in which help lists them.
func Commands() []Command {
	return []Command{
		runCommand(),
		checkCommand(),
		verifyCommand(),
		configCommand(),
		inspectCommand(),
		forgetCommand(),
		deadLettersCommand(),
		consoleCommand(),
		redriveCommand(),
		adviseCommand(),
		pauseCommand(),
		resumeCommand(),
		retryNowCommand(),
		drainCommand(),
		replicasCommand(),
		logLevelCommand(),
		waitCommand(),
		healthcheckCommand(),
		createStoreCommand(),
		copyRecordsCommand(),
		versionCommand(),
	}
}

// Execute runs the command that args name, by default "run", and returns the exit code.
func Execute(ctx context.Context, version string, args, environ []string, stdout, stderr io.Writer) int {
	return ExecuteOn(ctx, host.Host{}, version, args, environ, stdout, stderr)
}

// ExecuteOn is Execute on a simulated machine. It is only for this module's tests.
func ExecuteOn(
	ctx context.Context, machine host.Host, version string, args, environ []string, stdout, stderr io.Writer,
) int {
	// All output, including the log, is escaped so that untrusted text cannot control the terminal.
	call := &invocation{
		host:    machine,
		environ: environ,
		version: version,
		stdout:  answer.EscapingWriter{To: stdout},
		stderr:  answer.EscapingWriter{To: stderr},
	}

	// Neither "rabbitonce" nor "rabbitonce --env-file FILE" names a command.
	if len(args) == 0 || strings.HasPrefix(args[0], "--env-file") {
		args = append([]string{"run"}, args...)
	}

	name := strings.TrimPrefix(args[0], "--") // allows --help and --version
	if name == "help" || name == "h" || name == "-h" {
		if len(args) == 1 {
			_, _ = fmt.Fprint(call.stdout, introduction, usage())
			return ExitOK
		}

		// Turn "help COMMAND" into "COMMAND --help".
		name = args[1]
		args = append(slices.Clone(args[1:]), "--help")
	}

	for _, command := range Commands() {
		if command.Name == name {
			chosen, rest := command.chooseSubcommand(args[1:])
			return chosen.execute(ctx, rest, call)
		}
	}

	_, _ = fmt.Fprintf(call.stderr, "there is no command %q\n%s", args[0], usage())
	return ExitUsage
}

// chooseSubcommand returns the subcommand that the first positional argument names, and args without that argument.
// If there is no such subcommand, it returns c and args unchanged.
func (c Command) chooseSubcommand(args []string) (Command, []string) {
	hasSubcommands := c.actions != nil
	if !hasSubcommands {
		return c, args
	}

	// Parse only to skip the leading flags. execute parses again and reports any error.
	flags, _ := c.declareFlags(new(invocation))
	_ = flags.Parse(args)
	fullName := c.Name + " " + flags.Arg(0)
	nameIndex := len(args) - flags.NArg() // the position of flags.Arg(0) in args

	for _, subcommand := range c.actions {
		if subcommand.Name == fullName {
			return subcommand, slices.Concat(args[:nameIndex], args[nameIndex+1:])
		}
	}
	return c, args
}

// execute parses args into call, reads the settings file, runs the command and returns its exit code.
func (c Command) execute(ctx context.Context, args []string, call *invocation) int {
	run, err := c.parse(args, call)
	if errors.Is(err, flag.ErrHelp) {
		call.printf("%s", c.help())
		return ExitOK
	}
	if err != nil {
		if !c.noJSON && slices.Contains(args, "--json") {
			call.json = true // parsing may have stopped before this flag
		}
		call.printError(err)
		if !isInvalidValue(err) { // that error says what is valid, and the help would push it off the screen
			_, _ = fmt.Fprint(call.stderr, c.help())
		}
		return ExitUsage
	}

	if err := call.addSettingsFromFile(c.Name, packagedEnvFile); err != nil {
		return call.reportFailure(err)
	}
	if err := run(ctx, call); err != nil {
		return call.reportFailure(err)
	}
	return ExitOK
}
