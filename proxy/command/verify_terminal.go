package command

import (
	"regexp"
	"slices"
	"strings"

	"rabbitonce/proxy/internal/tools/terminal"
)

// verifySubjectColumns is the width of the longest name of a trial.
const verifySubjectColumns = 12

// verifyScreen lays the plain output of verify out for a terminal. It holds the verdict back, so that the report ends
// with what has failed or is open. Each write must consist of whole lines.
type verifyScreen struct {
	screen *terminal.Screen

	trialLine    *regexp.Regexp // level, subject, message
	labelledLine *regexp.Regexp // of a problem's paragraph
	continuation *regexp.Regexp // a line break within such a paragraph

	verdict  string
	problems []string       // the headings of the flaws and questions
	open     []terminal.Row // the open lines that no problem explains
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
	if parts := v.trialLine.FindStringSubmatch(line); parts != nil {
		v.printRow(terminal.Row{Level: parts[1], Subject: parts[2], Message: parts[3]})
		return
	}
	if parts := v.labelledLine.FindStringSubmatch(line); parts != nil {
		v.printParagraph(parts[1], parts[2])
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

func (v *verifyScreen) printRow(row terminal.Row) {
	v.screen.PrintRow(row, verifySubjectColumns)
	if row.Level == "open" {
		v.open = append(v.open, row)
	}
}

func (v *verifyScreen) printParagraph(label, text string) {
	v.screen.Print(terminal.Plain, label, text)

	if strings.TrimSpace(label) == "trials" {
		explained := strings.Split(text, ", ")
		v.open = slices.DeleteFunc(v.open, func(row terminal.Row) bool { return slices.Contains(explained, row.Subject) })
	}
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

	if firstWord(v.verdict) == "INCOMPLETE" {
		for _, row := range v.open {
			v.screen.PrintRow(row, verifySubjectColumns)
		}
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
