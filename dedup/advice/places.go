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
	place, value string
	numbers      []string // see numbersOf
}

// fieldsOf returns every value in a message that DEDUP_ID_FROM could select. It cannot select a name that contains a comma.
func fieldsOf(e *id.Envelope) (fields []field) {
	add := func(place, value string) {
		if len(fields) < maxPlaces && !id.IsMissing(value) && !strings.Contains(place, ",") {
			fields = append(fields, field{place, value, numbersOf(value)})
		}
	}
	add("message-id", e.MessageID)
	add("correlation-id", e.CorrelationID)
	for _, name := range slices.Sorted(maps.Keys(e.Headers)) {
		if text, ok := id.HeaderText(e.Headers[name]); ok {
			add("header:"+name, text)
		}
	}
	if len(e.Body) > maxBodySize {
		return fields
	}
	document, valid := id.Part{}.Of(e.Body)
	decoder := json.NewDecoder(bytes.NewReader(document))
	decoder.UseNumber()
	var body map[string]any
	if valid && decoder.Decode(&body) == nil {
		walkObject(body, "json:", 1, add)
	}
	return fields
}

// walkObject visits strings and numbers in key order. It skips arrays, whose elements describe only a part of the message.
func walkObject(object map[string]any, path string, depth int, visit func(place, value string)) {
	for _, key := range slices.Sorted(maps.Keys(object)) {
		place := path + "/" + pointerEscaper.Replace(key)
		switch v := object[key].(type) {
		case map[string]any:
			if depth < maxDepth {
				walkObject(v, place, depth+1, visit)
			}
		case string:
			visit(place, v)
		case json.Number:
			if !id.IsZeroNumber(v.String()) {
				visit(place, v.String())
			}
		}
	}
}

// numbersOf returns the parts of a value that are not words: 5b1c, beef and 7 for customer:5B1C/beef/7.
// Hexadecimal words count as numbers, because a group of a UUID need not contain a digit.
func numbersOf(value string) []string {
	parts := strings.FieldsFunc(strings.ToLower(value), func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) })
	return slices.DeleteFunc(parts, func(part string) bool {
		return !strings.ContainsAny(part, "0123456789") && strings.Trim(part, "abcdef") != ""
	})
}

// contentHash covers the body and everything that gives the message's type, because "placed" and "paid" can have equal bodies.
func contentHash(e *id.Envelope) uint64 {
	hash := xxhash.New()
	_, _ = hash.WriteString(e.Exchange + "\x00" + e.RoutingKey + "\x00" + e.Type + "\x00")
	for _, name := range slices.Sorted(maps.Keys(e.Headers)) {
		if isTypeHeader(name) {
			text, _ := id.HeaderText(e.Headers[name])
			_, _ = hash.WriteString(text + "\x00")
		}
	}
	_, _ = hash.Write(e.Body)
	return hash.Sum64()
}

func isTypeHeader(name string) bool {
	name = strings.ToLower(name)
	suffixes := []string{"task", "event", "command", "action", "subject", "msg-name"}
	return strings.Contains(name, "type") || slices.ContainsFunc(suffixes, func(s string) bool { return strings.HasSuffix(name, s) })
}
