package answer

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// Command returns a rabbitonce command that can be pasted into a shell. If an argument looks like a flag, the arguments follow "--".
func Command(name string, arguments []string, options ...string) string {
	words := slices.Concat(arguments, options)
	if slices.ContainsFunc(arguments, func(a string) bool { return strings.HasPrefix(a, "-") }) {
		words = slices.Concat(options, []string{"--"}, arguments)
	}
	line := "rabbitonce " + name
	for _, word := range words {
		line += " " + ShellQuote(word)
	}
	return line
}

var shellSafe = regexp.MustCompile(`^[a-zA-Z0-9_./@:-]+$`)

// ShellQuote quotes word for a POSIX shell, if necessary. A word with invisible characters is written as $'...' with octal escapes.
func ShellQuote(word string) string {
	if shellSafe.MatchString(word) {
		return word
	}
	if !strings.ContainsFunc(word, isHidden) {
		return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
	}
	var b strings.Builder
	for _, c := range []byte(word) {
		if c < ' ' || c > '~' || c == '\'' || c == '\\' {
			fmt.Fprintf(&b, `\%03o`, c)
		} else {
			b.WriteByte(c)
		}
	}
	return "$'" + b.String() + "'"
}
