package readable

import (
	"regexp"
	"slices"
)

const (
	// longString is the size in bytes up to which a string of a JSON body always stays whole.
	longString = 500
	gap        = " ... "
)

var (
	jsonStart     = regexp.MustCompile(`^\s*[{\[]\s*[{"]`)
	jsonString    = regexp.MustCompile(`"(?:[^"\\]|\\.)*"`)
	jsonCharacter = regexp.MustCompile(`(?s)\\u[0-9a-fA-F]{4}|\\.|.`)
)

// ShortenStrings tries to bring a JSON body within size bytes, by removing the middle of its long strings. Other bodies
// stay as they are.
func ShortenStrings(body []byte, size int) []byte {
	if len(body) <= size || !jsonStart.Match(body) {
		return body
	}

	var short []byte
	for _, kept := range []int{400, 200, 100} { // bytes at each end; no more is removed than needed
		short = jsonString.ReplaceAllFunc(body, func(quoted []byte) []byte { return withoutMiddle(quoted, kept) })
		if len(short) <= size {
			break
		}
	}
	return short
}

// withoutMiddle keeps at most kept bytes at each end of a long string. It splits no character and no escape.
func withoutMiddle(quoted []byte, kept int) []byte {
	if len(quoted) <= max(longString, 2*kept+len(gap)) {
		return quoted
	}

	headEnd, tailStart := 0, len(quoted)
	for _, character := range jsonCharacter.FindAllIndex(quoted, -1) {
		start := character[0]
		if start <= kept {
			headEnd = start
		}
		if start >= len(quoted)-kept {
			tailStart = start
			break
		}
	}
	return slices.Concat(quoted[:headEnd], []byte(gap), quoted[tailStart:])
}
