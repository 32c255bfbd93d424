package id

import (
	"bytes"
	"encoding/json"
	"errors"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"
)

// Part selects a value in a JSON body.
type Part struct {
	pointer []string // split and unescaped
}

// ParsePart reads a JSON pointer (RFC 6901), like /message or /0.
func ParsePart(text string) (Part, error) {
	if !strings.HasPrefix(text, "/") {
		return Part{}, errors.New("a JSON pointer begins with /")
	}
	tokens := strings.Split(text[1:], "/")
	for i, token := range tokens {
		if strings.Contains(strings.NewReplacer("~0", "", "~1", "").Replace(token), "~") {
			return Part{}, errors.New("in a JSON pointer ~ is written ~0 and / is written ~1")
		}
		tokens[i] = strings.NewReplacer("~1", "/", "~0", "~").Replace(token)
	}
	return Part{tokens}, nil
}

// find returns the string or number at the pointer. A number keeps its exact text, so 1 differs from 1.0.
// Other types, zero, and a string with a lone surrogate, which has no UTF-8 form, count as missing.
func (p Part) find(body []byte) (string, bool) {
	value, ok := p.Of(body)
	if !ok {
		return "", false
	}
	switch c := value[0]; {
	case c == '"':
		return unquote(value)
	case c == '-' || '0' <= c && c <= '9':
		number := string(value)
		return number, !IsZeroNumber(number)
	}
	return "", false
}

// Of returns the selected value as a slice of body. It returns false if the body is not valid JSON in UTF-8,
// or if a key on the path is absent or duplicated. It skips a byte order mark (RFC 8259, section 8.1).
func (p Part) Of(body []byte) (value []byte, ok bool) {
	body = trimBOM(body)
	if !utf8.Valid(body) || !json.Valid(body) {
		return nil, false
	}
	value = skipSpace(body)
	for _, token := range p.pointer {
		if value, ok = child(value, token); !ok {
			return nil, false
		}
	}
	end := valueEnd(value)
	return value[:end:end], true
}

func trimBOM(body []byte) []byte { return bytes.TrimPrefix(body, []byte("\ufeff")) }

// The functions below require JSON that json.Valid has accepted.

// child follows one token of a pointer.
func child(parent []byte, token string) ([]byte, bool) {
	switch parent[0] {
	case '{':
		return member(parent, token)
	case '[':
		return element(parent, token)
	}
	return nil, false
}

// member returns the text from a key's value on, and false if the key is absent or duplicated.
func member(object []byte, key string) (value []byte, ok bool) {
	rest := skipSpace(object[1:])
	for rest[0] != '}' {
		end := valueEnd(rest)
		name, nameOK := unquote(rest[:end])
		rest = skipSpace(rest[end:]) // at the colon
		rest = skipSpace(rest[1:])   // at the value
		if nameOK && name == key {
			if ok {
				return nil, false
			}
			value, ok = rest, true
		}
		rest = nextItem(rest)
	}
	return value, ok
}

// element is like member for arrays. "-" and indexes with leading zeros select nothing (RFC 6901, section 4).
func element(array []byte, token string) ([]byte, bool) {
	index, err := strconv.Atoi(token)
	if err != nil || strconv.Itoa(index) != token || index < 0 {
		return nil, false
	}
	rest := skipSpace(array[1:])
	for ; rest[0] != ']'; index-- {
		if index == 0 {
			return rest, true
		}
		rest = nextItem(rest)
	}
	return nil, false
}

// nextItem skips a value and the comma after it.
func nextItem(rest []byte) []byte {
	rest = skipSpace(rest[valueEnd(rest):])
	if rest[0] == ',' {
		rest = skipSpace(rest[1:])
	}
	return rest
}

func skipSpace(text []byte) []byte { return bytes.TrimLeft(text, " \t\r\n") }

// valueEnd returns the length of the value that text begins with.
func valueEnd(text []byte) int {
	switch text[0] {
	case '"':
		return stringEnd(text)
	case '{', '[':
		depth := 0
		for i := 0; ; i++ {
			switch text[i] {
			case '"':
				i += stringEnd(text[i:]) - 1
			case '{', '[':
				depth++
			case '}', ']':
				depth--
			}
			if depth == 0 {
				return i + 1
			}
		}
	}
	if end := bytes.IndexAny(text, ",]} \t\r\n"); end >= 0 {
		return end
	}
	return len(text)
}

func stringEnd(text []byte) int {
	for i := 1; ; i++ {
		switch text[i] {
		case '\\':
			i++
		case '"':
			return i + 1
		}
	}
}

// unquote decodes a JSON string. It rejects one that encoding/json would decode lossily.
func unquote(quoted []byte) (string, bool) {
	if bytes.IndexByte(quoted, '\\') < 0 {
		return string(quoted[1 : len(quoted)-1]), true
	}
	var text string
	if json.Unmarshal(quoted, &text) != nil || strings.Contains(text, "\ufffd") && hasLoneSurrogate(quoted) {
		return "", false
	}
	return text, true
}

// jsonEscape matches a pair of UTF-16 surrogates, an unpaired one as its group, or the start of any other escape.
var jsonEscape = regexp.MustCompile(`(?i)\\ud[89ab]..\\ud[c-f]|(\\ud[89a-f])|\\.`)

// hasLoneSurrogate reports whether a \u escape is an unpaired surrogate, which encoding/json decodes as U+FFFD.
func hasLoneSurrogate(quoted []byte) bool {
	onlyLone := jsonEscape.ReplaceAll(quoted, []byte("$1")) // removes every other escape
	return bytes.ContainsRune(onlyLone, '\\')
}
