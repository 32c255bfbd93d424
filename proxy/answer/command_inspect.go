package answer

import (
	"strings"
	"unicode"
)

// oneLine is a text of somebody else's as a terminal can show it.
func OneLine(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return ' '
	}, text)
}
