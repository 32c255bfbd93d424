package id

import (
	"errors"
	"fmt"
	"slices"
	"unicode/utf8"
)

// Document is a JSON body that has been validated once, so that several values can be read from it.
type Document struct {
	text []byte // begins with a value
}

// ParseDocument accepts JSON in UTF-8, with or without a byte order mark. The result refers to body.
func ParseDocument(body []byte) (Document, error) {
	text := trimBOM(body)
	if !utf8.Valid(text) || !isValidJSON(text) {
		return Document{}, errors.New(explainSyntax(body))
	}
	return Document{text: skipSpace(text)}, nil
}

// Value returns the selected value as it is written, or nil if it is absent. A duplicated key on the path is an error.
func (d Document) Value(p Part) ([]byte, error) {
	rest := d.text // from the current value to the end of the body
	if len(rest) == 0 {
		return nil, nil
	}

	for _, token := range p.pointer {
		next, found := child(rest, token)
		if !found && hasKey(rest, token) {
			return nil, fmt.Errorf("the key `%s` occurs twice", token)
		}
		if !found {
			return nil, nil
		}
		rest = next
	}

	return slices.Clip(rest[:valueEnd(rest)]), nil
}

// Unquote decodes a valid JSON string. It returns false for one with a lone surrogate, which UTF-8 cannot represent.
func Unquote(quoted []byte) (string, bool) { return unquote(quoted) }

// hasKey reports whether valid JSON begins with an object that has the key.
func hasKey(text []byte, key string) bool {
	if text[0] != '{' {
		return false
	}

	rest := skipSpace(text[1:])
	for rest[0] != '}' {
		nameEnd := valueEnd(rest)
		if name, valid := unquote(rest[:nameEnd]); valid && name == key {
			return true
		}

		rest = skipSpace(rest[nameEnd:]) // at the colon
		rest = nextItem(skipSpace(rest[1:]))
	}
	return false
}
