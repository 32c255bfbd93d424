package letter

import (
	"bytes"
	"fmt"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"rabbitonce/proxy/republish"
)

// containsText reports whether text occurs in the message, the service's response or the error, ignoring case.
// The times and tokens that rabbitonce added are not searched, because they would match a number by chance.
func containsText(dead republish.DeadLetter, text string) bool {
	term := newSearchTerm(text)
	original := Original(dead)

	values := []string{
		dead.ID,
		Annotation(dead, "response"),
		Annotation(dead, "error"),
		original.MessageId,
		original.CorrelationId,
		original.Type,
		original.RoutingKey,
	}
	for _, value := range values {
		if term.occursIn([]byte(value)) {
			return true
		}
	}

	for _, header := range Headers(dead) {
		if term.occursIn([]byte(header.Value)) {
			return true
		}
	}

	return term.occursIn(unpack(original).Content)
}

// searchTerm is a text to search for.
type searchTerm struct {
	spellings [][]byte // in lower case; the longest is last
}

// newSearchTerm returns a term that matches text both as it is typed and as it is escaped in JSON.
func newSearchTerm(text string) searchTerm {
	text = strings.ToLower(text)
	spellings := [][]byte{[]byte(text)}

	if escaped := escapeLikePHP(text); escaped != text {
		spellings = append(spellings, []byte(escaped))
	}

	return searchTerm{spellings: spellings}
}

// occursIn reports whether content contains the term, ignoring case. It converts one window at a time to lower case,
// so that a large body is not copied whole. The windows overlap, so that a match across a boundary is found.
func (t searchTerm) occursIn(content []byte) bool {
	const windowSize = 64 << 10
	longest := t.spellings[len(t.spellings)-1]
	overlap := utf8.UTFMax * len(longest) // a character can have more bytes before it is converted

	for start := 0; start < len(content); start += windowSize {
		window := bytes.ToLower(firstBytes(content[start:], windowSize+overlap))
		for _, spelling := range t.spellings {
			if bytes.Contains(window, spelling) {
				return true
			}
		}
	}

	return false
}

// escapeLikePHP escapes slashes and characters outside ASCII, as PHP's json_encode does.
func escapeLikePHP(text string) string {
	var escaped strings.Builder
	for _, unit := range utf16.Encode([]rune(text)) {
		switch {
		case unit >= utf8.RuneSelf:
			fmt.Fprintf(&escaped, `\u%04x`, unit)
		case unit == '/':
			escaped.WriteString(`\/`)
		default:
			escaped.WriteByte(byte(unit))
		}
	}

	return escaped.String()
}
