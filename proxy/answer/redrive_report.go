package answer

import (
	"strconv"
	"strings"
	"unicode"
)

// DisplayID is an ID as a line of text shows it: quoted where it would not stay one word of one line.
func DisplayID(id string) string {
	odd := func(r rune) bool { return !unicode.IsPrint(r) || r == ' ' || r == unicode.ReplacementChar }
	switch {
	case id == "":
		return "(no ID)"
	case strings.ContainsFunc(id, odd):
		return strconv.Quote(id)
	}
	return id
}
