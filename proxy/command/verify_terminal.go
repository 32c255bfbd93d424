package command

import (
	"regexp"
	"strings"

	"rabbitonce/proxy/internal/tools/terminal"
)

// verifyScreen lays the plain output of verify out for a terminal. It holds the verdict back, so that the report ends
// with what has failed. Each write must consist of whole lines.
type verifyScreen struct {
	screen *terminal.Screen

	trialLine    *regexp.Regexp // level, subject, message
	labelledLine *regexp.Regexp // of a problem's paragraph
	continuation *regexp.Regexp // a line break within such a paragraph

	verdict  string
	problems []string // the headings of the flaws and questions
}

func newVerifyScreen(screen *terminal.Screen) *verifyScreen {
	return &verifyScreen{
		screen:       screen,
		trialLine:    regexp.MustCompile(`^(ok|info|skip|warn|open|FAIL) {2,}(\S+(?: \S+)*?) {2,}(.*)`),
		labelledLine: regexp.MustCompile(`^(  \S.{6} )(.*)`),
		continuation: regexp.MustCompile(`\n {10}`),
	}
}

func (v *verifyScreen) Write(text []byte) (int, error) {
	for line := range strings.Lines(v.continuation.ReplaceAllString(string(text), " ")) {
		v.printLine(strings.TrimSuffix(line, "\n"))
	}
	return len(text), nil
}

func (v *verifyScreen) printLine(line string) {
	const subjectColumns = 12

	if parts := v.trialLine.FindStringSubmatch(line); parts != nil {
		v.screen.PrintRow(terminal.Row{Level: parts[1], Subject: parts[2], Message: parts[3]}, subjectColumns)
		return
	}
	if parts := v.labelledLine.FindStringSubmatch(line); parts != nil {
		v.screen.Print(terminal.Plain, parts[1], parts[2])
		return
	}

	switch firstWord(line) {
	case "PASSED", "INCOMPLETE", "FAILED":
		v.verdict = line
		return
	case "Flaw", "Question":
		v.problems = append(v.problems, line)
	}
	v.screen.Print(verifyStyle(line), "", line)
}

// finish prints the verdict, if the run has come to one.
func (v *verifyScreen) finish() {
	if v.verdict == "" {
		return
	}

	v.screen.Print(terminal.Plain, "", "")
	v.screen.Print(verifyStyle(v.verdict), "", v.verdict)
	for _, heading := range v.problems {
		v.screen.Print(terminal.Plain, "  ", heading)
	}
}

func verifyStyle(line string) terminal.Style {
	switch firstWord(line) {
	case "PASSED":
		return terminal.Good
	case "INCOMPLETE", "Question", "Warning":
		return terminal.Risky
	case "FAILED", "Flaw":
		return terminal.Bad
	default:
		return terminal.Plain
	}
}

// firstWord returns what precedes the first punctuation mark.
func firstWord(line string) string {
	if end := strings.IndexAny(line, ":,."); end >= 0 {
		return line[:end]
	}
	return line
}
