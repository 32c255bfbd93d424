package command

import (
	"io"
	"strings"
	"testing"

	"rabbitonce/proxy/internal/dev/kit/must"
	"rabbitonce/proxy/internal/dev/kit/ptytest"
	"rabbitonce/proxy/internal/tools/terminal"
)

func TestVerifyEndsWithItsFlawsOnATerminal(t *testing.T) {
	term := ptytest.Open(t)
	screen := newVerifyScreen(terminal.Open(term.File, term.File, nil))
	words := func(n int) string { return strings.TrimSpace(strings.Repeat("word ", n)) }

	_, _ = io.WriteString(screen, "ok    repeat        "+words(14)+"\n")
	_, _ = io.WriteString(screen, "FAIL  burst         work is repeated\n")
	_, _ = io.WriteString(screen, "\nFlaw: work is repeated\n  to do   "+words(18)+"\n          end.\n\nFAILED: 1 flaw.\nA note.\n")
	screen.finish()

	output := term.Finish()
	must.Contain(t, output, "\x1b[32mok  \x1b[0m", "\x1b[1;31mFAIL\x1b[0m", "\x1b[1;31mFlaw: ", "\x1b[1;31mFAILED: ")
	must.Equal(t, "the screen", "ok    repeat        "+words(12)+`
                    word word
FAIL  burst         work is repeated

Flaw: work is repeated
  to do   `+words(14)+`
          word word word word end.

A note.

FAILED: 1 flaw.
  Flaw: work is repeated
`, ptytest.Visible(output))
}
