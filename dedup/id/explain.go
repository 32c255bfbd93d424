package id

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"
)

// Explain says why Identify finds no ID, or returns "" if the places are simply absent.
// The text is for logs, so it quotes no data of the message.
func (s Sources) Explain(e Envelope) string {
	var causes []string
	for _, entry := range s.names {
		for _, place := range splitPlaces(entry) {
			if cause := explainPlace(place, &e); cause != "" {
				causes = append(causes, place+": "+cause)
			} else if value, _ := valueOf(place, &e); place != entry && value == "" {
				causes = append(causes, place+": not found")
			}
		}
	}
	return strings.Join(causes, "; ")
}

func valueOf(place string, e *Envelope) (string, bool) {
	find, err := parsePlace(place)
	if err != nil {
		return "", false
	}
	return find(e)
}

func explainPlace(place string, e *Envelope) string {
	value, found := valueOf(place, e)
	switch kind, name, _ := strings.Cut(place, ":"); {
	case IsPlaceholder(value):
		return fmt.Sprintf("`%s` is what a publisher sends for an unset value", trimValue(value))
	case found && IsBlank(value) && (name != "" || value != ""):
		return "the value is blank"
	case found:
		return ""
	case value != "":
		return "the number 0 alone counts as unset"
	case kind == "header":
		if _, ok := e.Headers[name]; ok {
			return "the value is neither text nor an integer"
		}
		return explainCase(e.Headers, name)
	default:
		part, _ := ParsePart(name)
		if _, ok := part.Of(e.Body); ok {
			return "the value is neither valid text nor a number"
		}
		return part.Explain(e.Body)
	}
}

// explainCase names a key that differs from name only in letter case.
func explainCase[V any](values map[string]V, name string) string {
	for _, key := range slices.Sorted(maps.Keys(values)) {
		if strings.EqualFold(key, name) {
			return fmt.Sprintf("there is `%s`: case counts", key)
		}
	}
	return ""
}

// Explain says why Of finds no value, or returns "" if it is simply absent.
func (p Part) Explain(body []byte) string {
	value, ok := Part{}.Of(body)
	if !ok {
		return explainSyntax(body)
	}
	for _, token := range p.pointer {
		next, ok := child(value, token)
		if !ok {
			return explainChild(value[:valueEnd(value)], token)
		}
		value = next
	}
	return ""
}

func explainChild(parent []byte, token string) string {
	switch parent[0] {
	case '"':
		if text, _ := unquote(parent); strings.ContainsAny(text, "{[") && json.Valid([]byte(text)) {
			return "there is JSON in a JSON string: the publisher encodes it twice"
		}
	case '[':
		return fmt.Sprintf("there is an array, which has no element `%s`", token)
	case '{':
		var members map[string]struct{}
		_ = json.Unmarshal(parent, &members) // keeps the keys, whatever the types of their values
		if _, ok := members[token]; ok {
			return fmt.Sprintf("the key `%s` occurs twice", token)
		}
		return explainCase(members, token)
	}
	return ""
}

// foreignLiteral matches the words of JavaScript and Python that JSON lacks.
var foreignLiteral = regexp.MustCompile(`^(?:NaN|Infinity|undefined|None|True|False)\b`)

func explainSyntax(body []byte) string {
	text := trimBOM(body)
	switch {
	case len(skipSpace(text)) == 0:
		return "the body is empty"
	case bytes.HasPrefix(body, []byte("\x1f\x8b")):
		return "the body is compressed with gzip"
	case !utf8.Valid(body):
		return "the body is not UTF-8"
	}
	syntax, ok := errors.AsType[*json.SyntaxError](json.Unmarshal(text, &struct{}{}))
	if !ok {
		return "the body is not JSON"
	}
	at := min(max(int(syntax.Offset), 1), len(text)) - 1
	cause := syntax.Error() // quotes one character at most
	switch literal := foreignLiteral.Find(text[at:]); {
	case strings.Contains(cause, "max depth"):
		cause = "nested deeper than 10,000 levels"
	case literal != nil:
		cause = string(literal)
	case (text[at] == '}' || text[at] == ']') && bytes.HasSuffix(bytes.TrimSpace(text[:at]), []byte(",")):
		cause = "a trailing comma"
	}
	return fmt.Sprintf("no JSON at byte %d: %s", len(body)-len(text)+at+1, cause)
}
