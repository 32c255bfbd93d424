package command

import (
	"encoding/json"
	"flag"
	"io"
	"os"
	"strings"
	"testing"

	"rabbitonce/proxy/internal/kit/doctest"
)

// Every command says when it is to be used, what its exit codes mean, and tells a failure in JSON where it is asked for that.
func TestEveryCommand(t *testing.T) {
	for _, c := range Commands() {
		t.Run(c.Name, func(t *testing.T) {
			if help := strings.ToLower(c.help()); c.Short == "" || !strings.Contains(help, "exit code") {
				t.Errorf("the help says nothing of exit codes:\n%s", c.help())
			}
			flags, _ := c.declareFlags(new(invocation))
			if flags.Lookup("json") == nil {
				if c.Name != "run" { // which writes a log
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
			if failed := c.Name != "config" && c.Name != "version"; failed != (code != ExitOK) {
				t.Errorf("exit code %d", code)
			}
			if !json.Valid([]byte(out.String())) {
				t.Errorf("exit code %d, and no JSON:\n%s", code, &out)
			}
		})
	}
}

// TestCommandsPageHasEveryCommand and option; a command with a page of its own has its options there.
func TestCommandsPageHasEveryCommand(t *testing.T) {
	for _, c := range Commands() {
		section := doctest.Section(t, "docs/commands.md", "## "+c.Name) + doctest.Section(t, "docs/commands.md", "## Where the settings come from")
		if own, err := os.ReadFile("../../docs/" + c.Name + ".md"); err == nil {
			section += string(own)
		}
		flags, _ := c.declareFlags(new(invocation))
		flags.VisitAll(func(f *flag.Flag) {
			if !strings.Contains(section, "`--"+f.Name) {
				t.Errorf("docs/commands.md does not mention %s --%s", c.Name, f.Name)
			}
		})
	}
}
