package answer

import (
	"regexp"
	"strings"
)

var plainWord = regexp.MustCompile(`^[a-zA-Z0-9_./@:-]+$`)

// ShellQuote is a word as a shell takes it.
func ShellQuote(word string) string {
	if plainWord.MatchString(word) {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}
