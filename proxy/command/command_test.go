package command

import (
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"regexp"
	"strings"
	"testing"

	"rabbitonce/proxy/internal/dev/kit/doctest"
	"rabbitonce/proxy/internal/dev/kit/must"
)

// Every command documents its purpose and exit codes, and reports failures as JSON on request.
func TestEveryCommand(t *testing.T) {
	for _, c := range Commands() {
		t.Run(c.Name, func(t *testing.T) {
			if help := strings.ToLower(c.help()); c.Short == "" || !strings.Contains(help, "exit code") {
				t.Errorf("the help says nothing of exit codes:\n%s", c.help())
			}
			flags, _ := c.declareFlags(new(invocation))
			if flags.Lookup("json") == nil {
				if c.Name != "run" && c.Name != "completion" { // which write a log and a script
					t.Error("has no --json")
				}
				return
			}
			args := []string{c.Name, "--json"}
			if flags.Lookup("timeout") != nil {
				args = append(args, "--timeout", "100ms")
			}
			for range strings.Fields(c.Arguments) {
				args = append(args, "info")
			}
			var out strings.Builder
			code := Execute(t.Context(), "test", args, []string{"ADMIN_ADDR=127.0.0.1:1", "HEALTH_ADDR=127.0.0.1:1"}, &out, io.Discard)
			must.Equal(t, fmt.Sprintf("failed (exit code %d)", code), c.Name != "config" && c.Name != "version", code != ExitOK)
			if !json.Valid([]byte(out.String())) {
				t.Errorf("exit code %d, and no JSON:\n%s", code, &out)
			}
		})
	}
}

// TestCommandsPageHasEveryCommand, and each of its options in a row for that command or for all.
func TestCommandsPageHasEveryCommand(t *testing.T) {
	commands, _, _ := strings.Cut(doctest.Read(t, "docs/5-reference/commands.md"), "\n## ")
	options := doctest.Section(t, "docs/5-reference/commands.md", "## Options")
	for _, c := range Commands() {
		if !strings.Contains(commands, "\n| `"+c.Name) {
			t.Errorf("docs/5-reference/commands.md does not list %s", c.Name)
		}
		flags, _ := c.declareFlags(new(invocation))
		flags.VisitAll(func(f *flag.Flag) {
			row := regexp.MustCompile("(?m)^[|] (all|[^|]*`" + c.Name + "`)[^|]*[|][^|]*`--" + f.Name + "[ `]")
			if !row.MatchString(options) {
				t.Errorf("docs/5-reference/commands.md does not list %s --%s", c.Name, f.Name)
			}
		})
	}
}

// The page has an action's options in a row for it, or for its command.
func TestEveryAction(t *testing.T) {
	options := doctest.Section(t, "docs/5-reference/commands.md", "## Options")
	for _, a := range deadLettersCommand().actions {
		words := strings.Fields(a.Name)
		for _, args := range [][]string{{"help", words[0], words[1]}, {words[0], "--json", words[1], "--help"}} {
			var out strings.Builder
			must.Equal(t, "exit code", ExitOK, Execute(t.Context(), "test", args, nil, &out, &out))
			must.Contain(t, out.String(), "usage: rabbitonce "+a.Name+" QUEUE", "Exit code")
		}
		must.Contain(t, doctest.Read(t, "docs/3-run/dead-letters.md"), "`"+words[1]+"`")
		flags, _ := a.declareFlags(new(invocation))
		flags.VisitAll(func(f *flag.Flag) {
			if !regexp.MustCompile("(?m)^[|] (all|[^|]*`dead-letters( " + words[1] + ")?`)[^|]*[|][^|]*`--" + f.Name + "[ `]").MatchString(options) {
				t.Errorf("docs/5-reference/commands.md does not list %s --%s", a.Name, f.Name)
			}
		})
	}
}
