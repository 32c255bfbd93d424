//go:build e2e

package contract

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"rabbitonce/proxy/internal/dev/kit/must"
)

// execute runs a command to its end.
func (b *queueTest) execute(settings env, args ...string) (code int, output string) {
	b.Helper()
	command := b.StartReplica(shared.Binary, b.settings.with(settings), args...)
	code, err := command.Wait(b.Ctx)
	b.Must(err)
	wantNoPassword(b.T, command.Logs.Text())
	return code, command.Logs.Text()
}

// wantCommand runs a command, and wants an exit code and words in its output.
func (b *queueTest) wantCommand(settings env, args []string, want int, words ...string) string {
	b.Helper()
	code, output := b.execute(settings, args...)
	if code != want {
		b.Errorf("%q: exit code %d, want %d:\n%s", args, code, want, output)
	}
	must.Contain(b.T, output, words...)
	return output
}

// check runs the command with a timeout that a busy machine meets.
func (b *queueTest) check(settings env, args ...string) (code int, output string) {
	b.Helper()
	return b.execute(settings, append([]string{"check", "--timeout", "1m"}, args...)...)
}

// wantCheck wants an exit code of check, and these lines as lineWith finds them.
func (b *queueTest) wantCheck(settings env, want int, lines [][]string, args ...string) string {
	b.Helper()
	code, output := b.check(settings, args...)
	if code != want {
		b.Errorf("exit code %d, want %d:\n%s", code, want, output)
	}
	for _, l := range lines {
		if lineWith(output, l) == "" {
			b.Errorf("no line with %q:\n%s", l, output)
		}
	}
	return output
}

// lineWith is the first line that begins with the first word and has all the others; "" when there is none.
func lineWith(output string, words []string) string {
	for line := range strings.Lines(output) {
		if strings.HasPrefix(line, words[0]) && containsAll(line, words[1:]) {
			return strings.TrimSpace(line)
		}
	}
	return ""
}

func containsAll(text string, words []string) bool {
	return !slices.ContainsFunc(words, func(w string) bool { return !strings.Contains(text, w) })
}

// submatch returns the first group of the pattern.
func submatch(t *testing.T, line, pattern string) string {
	t.Helper()
	m := regexp.MustCompile(pattern).FindStringSubmatch(line)
	if m == nil {
		t.Fatalf("the line does not say %q: %s", pattern, line)
	}
	return m[1]
}

// arguments returns the arguments of a program as a shell reads them from the rest of the line.
func arguments(t *testing.T, line, program string) []string {
	t.Helper()
	_, rest, ok := strings.Cut(line, program+" ")
	if !ok {
		t.Fatalf("the line has no command %s: %s", program, line)
	}
	words, err := exec.CommandContext(t.Context(), "sh", "-c", `printf '%s\n' `+rest).Output()
	must.Succeed(t, err)
	return strings.Split(strings.TrimSuffix(string(words), "\n"), "\n")
}

// writeFile writes a file for a NAME_FILE variable and returns its path.
func writeFile(t *testing.T, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "value")
	must.Succeed(t, os.WriteFile(path, []byte(content), 0o600))
	return path
}
