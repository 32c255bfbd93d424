package output

import (
	"strconv"
	"strings"
	"time"
	"unicode"
)

// ErrText returns the text of err, or "" for nil.
func ErrText(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}

// OneLine replaces unprintable characters with spaces, so that untrusted text cannot control a terminal.
func OneLine(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return ' '
	}, text)
}

// Printable quotes an ID or a key unless it is plain ASCII, so that look-alike characters can be told apart.
func Printable(text string) string {
	quoted := strconv.QuoteToASCII(text)
	hasEscapes := quoted != `"`+text+`"`
	if hasEscapes {
		return quoted
	}
	return text
}

// CollapseSpace trims text and replaces each run of white space with one blank.
func CollapseSpace(text string) string { return strings.Join(strings.Fields(text), " ") }

// DisplayID quotes a message ID unless it is a single printable word.
func DisplayID(id string) string {
	needsQuotes := func(r rune) bool { return !unicode.IsPrint(r) || r == ' ' || r == unicode.ReplacementChar }
	switch {
	case id == "":
		return "(no ID)"
	case strings.ContainsFunc(id, needsQuotes):
		return strconv.Quote(id)
	}
	return id
}

// Sentence capitalizes text and adds a missing full stop.
func Sentence(text string) string {
	if text != "" && !strings.ContainsAny(text[len(text)-1:], ".?!") {
		text += "."
	}
	return Capitalize(text)
}

// Capitalize upper-cases the first character, which must be ASCII.
func Capitalize(text string) string {
	if text == "" {
		return ""
	}
	return strings.ToUpper(text[:1]) + text[1:]
}

// RelativeTime formats t as "in 5s" or "5s ago".
func RelativeTime(t, now time.Time) string {
	d := t.Sub(now).Round(time.Second)
	if d > 0 {
		return "in " + d.String()
	}
	return (-d).String() + " ago"
}
