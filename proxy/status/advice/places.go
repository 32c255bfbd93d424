package advice

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"unicode"

	"github.com/cespare/xxhash/v2"

	"rabbitonce/dedup/id"
)

const (
	maxPlaces   = 64       // per message and per queue
	maxDepth    = 4        // of nested JSON objects
	maxBodySize = 64 << 10 // larger bodies are not searched
)

// pointerEscaper escapes a key for a JSON pointer (RFC 6901).
var pointerEscaper = strings.NewReplacer("~", "~0", "/", "~1")

// field is the value of a place in one message.
type field struct {
	place   string
	value   string
	numbers []string // the parts of value that are not words
}

// fieldsOf returns the values in a message that DEDUP_ID_FROM could select, up to maxPlaces.
func fieldsOf(e *id.Envelope) []field {
	var fields []field
	add := func(place, value string) {
		selectable := !strings.Contains(place, ",") // commas separate the entries of DEDUP_ID_FROM
		if selectable && len(fields) < maxPlaces && !id.IsMissing(value) {
			fields = append(fields, field{place: place, value: value, numbers: numbersOf(value)})
		}
	}

	add("message-id", e.MessageID)
	add("correlation-id", e.CorrelationID)

	for _, name := range slices.Sorted(maps.Keys(e.Headers)) {
		if text, ok := id.HeaderText(e.Headers[name]); ok {
			add("header:"+name, text)
		}
	}

	if object, ok := decodeObject(e.Body); ok {
		const topLevel = 1
		walkObject(object, "json:", topLevel, add)
	}
	return fields
}

// decodeObject decodes a body with the exact text of its numbers.
// It returns false if the body is too large to search, or cannot be decoded as a JSON object.
func decodeObject(body []byte) (map[string]any, bool) {
	if len(body) > maxBodySize {
		return nil, false
	}

	var wholeDocument id.Part
	document, valid := wholeDocument.Of(body) // validates the JSON and skips a byte order mark
	if !valid {
		return nil, false
	}

	decoder := json.NewDecoder(bytes.NewReader(document))
	decoder.UseNumber()

	var object map[string]any
	err := decoder.Decode(&object)
	return object, err == nil
}

// walkObject calls visit for each string and non-zero number in an object, in key order and down to maxDepth.
// It skips arrays, whose elements describe only a part of the message.
func walkObject(object map[string]any, path string, depth int, visit func(place, value string)) {
	for _, key := range slices.Sorted(maps.Keys(object)) {
		place := path + "/" + pointerEscaper.Replace(key)

		switch value := object[key].(type) {
		case map[string]any:
			if depth < maxDepth {
				walkObject(value, place, depth+1, visit)
			}
		case string:
			visit(place, value)
		case json.Number:
			if !id.IsZeroNumber(value.String()) {
				visit(place, value.String())
			}
		}
	}
}

// numbersOf returns the parts of a value that are not words: 5b1c, beef and 7 for customer:5B1C/beef/7.
func numbersOf(value string) []string {
	isSeparator := func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) }
	parts := strings.FieldsFunc(strings.ToLower(value), isSeparator)
	return slices.DeleteFunc(parts, isWord)
}

// isWord reports whether lower-case text has no digit and is not hexadecimal. Hexadecimal text counts as a number,
// because a group of a UUID need not contain a digit.
func isWord(text string) bool {
	return !strings.ContainsAny(text, "0123456789") && strings.Trim(text, "abcdef") != ""
}

// contentHash hashes the body and everything that gives the message's type, because events like "placed" and "paid" can
// have equal bodies.
func contentHash(e *id.Envelope) uint64 {
	hash := xxhash.New()
	_, _ = hash.WriteString(e.Exchange + "\x00" + e.RoutingKey + "\x00" + e.Type + "\x00")

	for _, name := range slices.Sorted(maps.Keys(e.Headers)) {
		if isTypeHeader(name) {
			text, _ := id.HeaderText(e.Headers[name]) // empty unless it is a string or an integer
			_, _ = hash.WriteString(text + "\x00")
		}
	}

	_, _ = hash.Write(e.Body)
	return hash.Sum64()
}

// isTypeHeader reports whether a header's name suggests that it holds the type of the message.
func isTypeHeader(name string) bool {
	name = strings.ToLower(name)
	if strings.Contains(name, "type") {
		return true
	}

	suffixes := []string{"task", "event", "command", "action", "subject", "msg-name"}
	return slices.ContainsFunc(suffixes, func(suffix string) bool { return strings.HasSuffix(name, suffix) })
}
