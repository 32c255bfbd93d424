package command

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/agnivade/levenshtein"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

const usageWithoutCommand = programUsage + "To list the commands: rabbitonce help\n"

// mistake is an error in the command line.
type mistake struct {
	problem string
	usage   string // printed after the problem, but not as JSON
}

func (m mistake) Error() string { return m.problem }

// unknownCommand returns the mistake of a first word that names no command.
func (p *parser) unknownCommand(word string) mistake {
	return mistake{
		problem: fmt.Sprintf("there is no command %q%s", word, didYouMean(similarSubcommands(p.root, word))),
		usage:   usageWithoutCommand,
	}
}

// explain turns an error of cobra into a mistake that says what to write instead.
func (p *parser) explain(err error, line commandLine) mistake {
	command := p.commands[line.command]
	usage := command.usageLine() + "For more: rabbitonce help " + command.Name + "\n"
	if line.command == p.root {
		usage = usageWithoutCommand
	}

	// A misspelt action also explains why the options of that action are unknown.
	if command.actions != nil && len(line.operands) > 1 {
		word := line.operands[0]
		if similar := similarSubcommands(line.command, word); len(similar) > 0 {
			return mistake{fmt.Sprintf("%s has no action %q%s", command.Name, word, didYouMean(similar)), usage}
		}
	}

	if unknown, ok := errors.AsType[*pflag.NotExistError](err); ok {
		return mistake{command.unknownOptionText(unknown.GetSpecifiedName()), usage}
	}
	if invalid, ok := errors.AsType[*pflag.InvalidValueError](err); ok {
		return mistake{problem: invalidValueText(invalid)}
	}
	if missing, ok := errors.AsType[*pflag.ValueRequiredError](err); ok {
		return mistake{fmt.Sprintf("--%s needs a value", missing.GetSpecifiedName()), usage}
	}
	return mistake{err.Error(), usage}
}

func (c Command) unknownOptionText(name string) string {
	problem := fmt.Sprintf("%s has no option --%s", c.Name, name)

	var known []string
	for _, option := range c.options() {
		known = append(known, "--"+option.Name)
	}
	if similar := similarNames("--"+name, known); len(similar) > 0 {
		return problem + didYouMean(similar)
	}

	if strings.Contains(c.Arguments, "ID") {
		return problem + `: put "--" before an ID that starts with a hyphen`
	}
	return problem
}

// invalidValueText says what is valid. For its own types, package flag says only "parse error".
func invalidValueText(invalid *pflag.InvalidValueError) string {
	option := invalid.GetFlag()

	var cause string
	switch option.Value.Type() {
	case "bool":
		cause = "write true or false, or no value"
	case "duration":
		cause = "write a duration, such as 30s or 5m"
	case "int":
		cause = "write a whole number"
	case "float64":
		cause = "write a number"
	default:
		cause = invalid.Unwrap().Error()
	}

	return fmt.Sprintf("invalid value %q for --%s: %s", invalid.GetValue(), option.Name, cause)
}

// checkArgumentCount compares the number of operands with the command's usage line, such as "QUEUE [ID]".
func (c Command) checkArgumentCount(count int) error {
	allowed := len(strings.Fields(c.Arguments))
	optional := strings.Count(c.Arguments, "[") // each optional argument is in brackets
	required := allowed - optional

	switch {
	case required <= count && count <= allowed:
		return nil
	case c.actions != nil && count > allowed: // the extra argument may be a misplaced action
		return fmt.Errorf("write %s ACTION %s, with one of: %s", c.Name, c.Arguments, strings.Join(c.actionNames(), ", "))
	case optional > 0:
		return fmt.Errorf("%s takes %d to %d argument(s), not %d", c.Name, required, allowed, count)
	}
	return fmt.Errorf("%s takes %d argument(s), not %d", c.Name, allowed, count)
}

func (c Command) actionNames() (names []string) {
	for _, action := range c.actions {
		names = append(names, strings.TrimPrefix(action.Name, c.Name+" "))
	}
	return names
}

func similarSubcommands(parent *cobra.Command, word string) []string {
	var names []string
	for _, subcommand := range parent.Commands() {
		if !subcommand.Hidden {
			names = append(names, subcommand.Name())
		}
	}
	return similarNames(word, names)
}

// similarNames returns the names that are fewest typos away from word, or else those that begin with it.
func similarNames(word string, names []string) (similar []string) {
	const (
		maxTypos    = 2
		shortestCut = 3
	)

	word = strings.ToLower(word)
	letters := len(withoutDashes(word))
	for typos := 0; typos <= maxTypos && typos*2 <= letters && len(similar) == 0; typos++ {
		similar = slices.DeleteFunc(slices.Clone(names), func(name string) bool {
			lengthsAreFar := len(word) > len(name)+maxTypos*utf8.UTFMax // counting takes long for a long word
			return lengthsAreFar || countTypos(word, strings.ToLower(name)) != typos
		})
	}
	if len(similar) > 0 || letters < shortestCut {
		return similar
	}

	return slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		return !strings.HasPrefix(strings.ToLower(name), word)
	})
}

// countTypos is the edit distance, except that two swapped letters count as one typo.
func countTypos(word, name string) int {
	distance := levenshtein.ComputeDistance(word, name)
	sorted := func(text string) []byte { return slices.Sorted(slices.Values([]byte(text))) }

	if distance == 2 && slices.Equal(sorted(word), sorted(name)) {
		return 1
	}
	return distance
}

// didYouMean returns the end of a sentence that offers the names, or "" if there are none.
func didYouMean(names []string) string {
	const most = 4

	if len(names) == 0 {
		return ""
	}
	return ": did you mean " + strings.Join(names[:min(len(names), most)], " or ") + "?"
}
