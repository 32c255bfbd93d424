package message

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"unicode"

	"github.com/cespare/xxhash/v2"
)

// maxShapedBody is the size above which a body is not parsed for its shape.
const maxShapedBody = 64 << 10

// Shape is equal for messages of one kind, and lets the brake tell bad messages from a broken service. It covers the type, the routing
// key, and the fields of a JSON body with the kinds of their values. Digits in keys are ignored, because they are often IDs.
func (m *Message) Shape() uint64 {
	fields := map[string]struct{}{}
	var body any
	if len(m.Body) <= maxShapedBody && json.Unmarshal(m.Body, &body) == nil {
		addFields(fields, 0, "", body)
	}
	parts := []string{m.Type, withoutDigits(m.RoutingKey), m.ContentType, m.ContentEncoding}
	return xxhash.Sum64String(strings.Join(slices.Concat(parts, slices.Sorted(maps.Keys(fields))), "\x00"))
}

// addFields adds the path and kind of each value. The elements of a list share one path, so that their number does not matter.
func addFields(fields map[string]struct{}, depth int, path string, value any) {
	const maxDepth, maxFields, maxName = 6, 1000, 64 // bound the work for any body
	if depth > maxDepth || len(fields) > maxFields {
		return
	}
	kind := "null"
	switch v := value.(type) {
	case map[string]any:
		kind = "object"
		for _, name := range slices.Sorted(maps.Keys(v)) {
			addFields(fields, depth+1, path+"."+withoutDigits(name[:min(len(name), maxName)]), v[name])
		}
	case []any:
		kind = "list"
		for _, element := range v {
			addFields(fields, depth+1, path+"[]", element)
		}
	case string:
		if kind = "text"; v == "" {
			kind = "empty"
		}
	case float64:
		if kind = "number"; v < 0 {
			kind = "negative"
		}
	case bool:
		kind = "boolean"
	}
	fields[path+" "+kind] = struct{}{}
}

func withoutDigits(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsDigit(r) {
			return -1
		}
		return r
	}, text)
}
