package errorpage

import (
	"bytes"
	"regexp"
	"slices"
	"unicode/utf8"
)

const tracebackStart = "Traceback (most recent call last):"

// IsTraceback reports whether a body is a traceback of Python.
func IsTraceback(body []byte) bool { return bytes.HasPrefix(body, []byte(tracebackStart)) }

// decoration matches the parts of a web page that hold no text, and indentation.
var decoration = regexp.MustCompile(
	`(?ism)<style\b.*?(</style>|\z)|<script\b.*?(</script>|\z)|<svg\b.*?(</svg>|\z)|<(meta|link)\b[^>]*>|^\s+`)

// Condense tries to bring the error within the first size bytes of a longer body. It removes the styles and scripts of
// a web page, and the outer frames of a Python traceback. Other bodies stay as they are.
func Condense(body []byte, size int) []byte {
	switch {
	case len(body) <= size:
		return body

	case IsTraceback(body):
		const heading = tracebackStart + "\n  ..."
		tailSize := size - len(heading)
		return slices.Concat([]byte(heading), body[len(body)-tailSize:])

	case bytes.HasPrefix(bytes.TrimSpace(body), []byte("<")):
		return decoration.ReplaceAll(body, []byte(" "))

	default:
		return body
	}
}

const (
	// longString is the size in bytes up to which a string of a JSON body always stays whole.
	longString = 500
	gap        = " ... "
)

// messageKey matches the end of a body up to a value in which handlers put their message.
var messageKey = regexp.MustCompile(`(?i)"(?:message|error|detail)"\s*:\s*$`)

// stackTrace finds, in a JSON string, the heading of Python's trace or a frame of Node, Java, .NET, PHP or Ruby.
var stackTrace = regexp.MustCompile(`Traceback|\\n(?: +|\\t)at |\\n#\d+ |\.rb:\d+:in `)

// ShortenStrings tries to bring a JSON body within size bytes, by removing the middle of its long strings. Other bodies
// stay as they are. So does a handler's message, if it is the first long string and ends within size bytes.
func ShortenStrings(body []byte, size int) []byte {
	if len(body) <= size || !jsonStart.Match(body) {
		return body
	}

	whole := endOfMessage(body[:size])

	short := slices.Clone(body[:whole])
	for _, kept := range []int{400, 200, 100} { // bytes at each end; no more is removed than needed
		short = appendShortened(short[:whole], body[whole:], kept)
		if len(short) <= size {
			break
		}
	}
	return short
}

// endOfMessage returns the position after the first long string, or 0 if that is no message or breaks off.
func endOfMessage(body []byte) int {
	for position := 0; ; {
		start, end, found := firstString(body[position:])
		if !found {
			return 0
		}

		before := body[:position+start]
		quoted := body[position+start : position+end]
		position += end

		switch {
		case len(quoted) <= longString:
			continue
		case !messageKey.Match(before) || stackTrace.Match(quoted):
			return 0
		default:
			return position
		}
	}
}

// appendShortened appends body to short, with each complete string as withoutMiddle leaves it.
func appendShortened(short, body []byte, kept int) []byte {
	for {
		start, end, found := firstString(body)
		if !found {
			return append(short, body...)
		}

		short = append(short, body[:start]...)
		short = append(short, withoutMiddle(body[start:end], kept)...)
		body = body[end:]
	}
}

// firstString returns the position of the first string with its quotes, unless that string breaks off.
func firstString(body []byte) (start, end int, found bool) {
	start = bytes.IndexByte(body, '"')
	if start < 0 {
		return 0, 0, false
	}

	for end = start + 1; end < len(body); end += characterSize(body[end:]) {
		if body[end] == '"' {
			return start, end + 1, true
		}
	}
	return 0, 0, false
}

// withoutMiddle keeps at most kept bytes at each end of a long string. It splits no character and no escape.
func withoutMiddle(quoted []byte, kept int) []byte {
	if len(quoted) <= max(longString, 2*kept+len(gap)) {
		return quoted
	}

	headEnd, tailStart := 0, 0
	for tailStart < len(quoted)-kept {
		if tailStart <= kept {
			headEnd = tailStart
		}
		tailStart += characterSize(quoted[tailStart:])
	}
	return slices.Concat(quoted[:headEnd], []byte(gap), quoted[tailStart:])
}

// characterSize returns the bytes of the character or escape with which text begins. An escape may reach beyond text.
func characterSize(text []byte) int {
	switch {
	case text[0] != '\\':
		_, size := utf8.DecodeRune(text)
		return size
	case bytes.HasPrefix(text, []byte(`\u`)):
		return len(`\u00e9`)
	default:
		return len(`\n`)
	}
}
