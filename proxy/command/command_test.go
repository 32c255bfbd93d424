package command

import (
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"testing"

	"rabbitonce/proxy/test/kit/doctest"
	"rabbitonce/proxy/test/kit/must"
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

// The manual sends its readers to the help for the list of commands.
func TestHelpListsEveryCommand(t *testing.T) {
	_, help := outputOf(t, nil, "help")
	for _, c := range Commands() {
		if !strings.Contains(help, "\n  "+c.Name+" ") {
			t.Errorf("the help does not list %s", c.Name)
		}
	}
}

// The manual sends its readers to the help for a command's options.
func TestHelpExplainsEveryOption(t *testing.T) {
	for _, c := range slices.Concat(Commands(), deadLettersCommand().actions) {
		_, help := outputOf(t, nil, append([]string{"help"}, strings.Fields(c.Name)...)...)
		help = strings.Join(strings.Fields(help), " ")

		for _, option := range c.options() {
			_, meaning := flag.UnquoteUsage(option)
			row := regexp.MustCompile("--" + option.Name + `( \S+){0,2} ` + regexp.QuoteMeta(meaning))
			if meaning == "" || !row.MatchString(help) {
				t.Errorf("the help of %s does not explain --%s", c.Name, option.Name)
			}
		}
	}
}

func TestEveryAction(t *testing.T) {
	for _, a := range deadLettersCommand().actions {
		words := strings.Fields(a.Name)
		for _, args := range [][]string{{"help", words[0], words[1]}, {words[0], "--json", words[1], "--help"}} {
			var out strings.Builder
			must.Equal(t, "exit code", ExitOK, Execute(t.Context(), "test", args, nil, &out, &out))
			must.Contain(t, out.String(), "usage: rabbitonce "+a.Name+" QUEUE", "Exit code")
		}
		must.Contain(t, doctest.Read(t, "docs/3-run/dead-letters.md"), "`"+words[1]+"`")
	}
}
