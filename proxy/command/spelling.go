package command

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// commandLine is a command line in the one spelling that cobra cannot misread. By itself, cobra takes -json for four
// short options, and takes the command in "--all retry" for the value of --all.
type commandLine struct {
	command  *cobra.Command
	options  []string // each as --name=value
	operands []string

	lacksValue bool // the last option is --name, because the command line ended before its value
}

const helpOption = "--help=true"

// respell sorts args into the command below root, its options and its operands. Options may have one dash or two, and
// may stand anywhere before "--".
func respell(root *cobra.Command, args []string) commandLine {
	line := commandLine{command: root}
	args = undashCommand(root, args)

	for len(args) > 0 && args[0] != "--" {
		if isOption := len(args[0]) > 1 && args[0][0] == '-'; isOption {
			args = line.takeOption(args[0], args[1:])
			continue
		}

		line.addWord(args[0])
		args = args[1:]
	}

	if len(args) > 0 {
		for _, word := range args[1:] {
			line.addWord(word)
		}
	}
	return line
}

// undashCommand accepts a command that is written like an option, as in "rabbitonce --version".
func undashCommand(root *cobra.Command, args []string) []string {
	if len(args) == 0 {
		return args
	}

	name := withoutDashes(args[0])
	if subcommandNamed(root, name) == nil || findOption(root, name, args[1:]) != nil {
		return args
	}
	return slices.Concat([]string{name}, args[1:])
}

// addWord adds a word that is no option: the name of a subcommand, or else an operand.
func (l *commandLine) addWord(word string) {
	subcommand := subcommandNamed(l.command, word)
	if subcommand != nil && len(l.operands) == 0 {
		l.command = subcommand
		return
	}

	l.operands = append(l.operands, word)
}

// takeOption adds an option, and returns the later words without its value.
func (l *commandLine) takeOption(word string, later []string) (rest []string) {
	name, value, hasValue := strings.Cut(withoutDashes(word), "=")
	option := findOption(l.command, name, later)
	isSwitch := option == nil || option.NoOptDefVal != "" // cobra refuses an unknown option later

	switch {
	case name == "help" || name == "h":
		l.options = append(l.options, helpOption)
	case hasValue:
		l.options = append(l.options, "--"+name+"="+value)
	case isSwitch:
		l.options = append(l.options, "--"+name+"=true")
	case len(later) == 0:
		l.options = append(l.options, "--"+name)
		l.lacksValue = true
	default:
		l.options = append(l.options, "--"+name+"="+later[0])
		return later[1:]
	}
	return later
}

// args returns the command line as arguments for cobra.
func (l *commandLine) args() []string {
	path := strings.Fields(l.command.CommandPath())[1:]

	if i := slices.Index(l.options, helpOption); i >= 0 { // a mistake after --help must not hide the help
		return slices.Concat(path, l.options[:i+1])
	}
	if l.lacksValue {
		return slices.Concat(path, l.options)
	}
	return slices.Concat(path, l.options, []string{"--"}, l.operands)
}

func withoutDashes(word string) string {
	return strings.TrimPrefix(strings.TrimPrefix(word, "-"), "-")
}

func subcommandNamed(parent *cobra.Command, name string) *cobra.Command {
	for _, subcommand := range parent.Commands() {
		if subcommand.Name() == name || subcommand.HasAlias(name) {
			return subcommand
		}
	}
	return nil
}

// findOption returns an option of command, or else of a subcommand that one of the later words names.
func findOption(command *cobra.Command, name string, later []string) *pflag.Flag {
	if option := command.Flag(name); option != nil {
		return option
	}

	for i, word := range later {
		subcommand := subcommandNamed(command, word)
		if subcommand == nil {
			continue
		}
		if option := findOption(subcommand, name, later[i+1:]); option != nil {
			return option
		}
	}
	return nil
}
