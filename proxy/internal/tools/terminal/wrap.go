package terminal

import (
	"strings"
	"unicode"

	"golang.org/x/text/width"
)

// Wrap breaks one line of text at blanks, into lines of at most this many columns. It never breaks a word, or a command
// between backticks, which must still work when it is pasted. If those are too long, they get a line of their own.
func Wrap(text string, columns int) []string {
	var lines []string
	line := ""
	for _, word := range splitWords(text) {
		if line != "" && Width(line+word) > columns {
			lines = append(lines, line)
			line = ""
			word = strings.TrimLeft(word, " ")
		}
		line += word
	}

	return append(lines, line)
}

// Hang wraps text behind a label, and indents the following lines as far as the label reaches. Each line ends with a
// line break.
func Hang(label, text string, columns int) string {
	indent := Width(label)
	lines := Wrap(text, columns-indent)

	return label + strings.Join(lines, "\n"+strings.Repeat(" ", indent)) + "\n"
}

// splitWords returns the pieces that Wrap keeps together, each with the blanks before it.
func splitWords(text string) (words []string) {
	text = strings.TrimRight(text, " ")
	start := 0
	quoted := false

	for i := range len(text) {
		switch {
		case text[i] == '`':
			quoted = !quoted && strings.Contains(text[i+1:], "`")
		case text[i] == ' ' && !quoted && i > 0 && text[i-1] != ' ':
			words = append(words, text[start:i])
			start = i
		}
	}

	return append(words, text[start:])
}

// Width returns the number of columns that text takes.
func Width(text string) (columns int) {
	for _, r := range text {
		kind := width.LookupRune(r).Kind()

		switch {
		case unicode.In(r, unicode.Mn, unicode.Me): // combines with the character before it
		case kind == width.EastAsianWide || kind == width.EastAsianFullwidth:
			columns += 2
		default:
			columns++
		}
	}

	return columns
}
