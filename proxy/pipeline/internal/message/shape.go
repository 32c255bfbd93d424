package message

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"unicode"

	"github.com/cespare/xxhash/v2"
)

// These limits bound the work of computing a shape, whatever the body.
const (
	maxShapedBody  = 64 << 10 // a larger body is not parsed
	maxShapeDepth  = 6
	maxShapeFields = 1000
	maxFieldName   = 64
)

// Shape returns a hash that is equal for messages of one kind. The brake uses it to tell bad messages from a broken
// service. It covers the type, the routing key, and the fields of a JSON body with the kinds of their values. Digits in
// keys are ignored, because they are often IDs.
func (m *Message) Shape() uint64 {
	parts := []string{m.Type, withoutDigits(m.RoutingKey), m.ContentType, m.ContentEncoding}
	parts = append(parts, jsonFields(m.Body)...)

	return xxhash.Sum64String(strings.Join(parts, "\x00"))
}

// jsonFields returns the path and kind of each value in a body, sorted. It returns nil if the body is too large or is
// not JSON.
func jsonFields(body []byte) []string {
	if len(body) > maxShapedBody {
		return nil
	}

	var root any
	if err := json.Unmarshal(body, &root); err != nil {
		return nil
	}

	fields := map[string]struct{}{}
	const rootDepth, rootPath = 0, ""
	addFields(fields, rootDepth, rootPath, root)
	return slices.Sorted(maps.Keys(fields))
}

// addFields adds the path and kind of a JSON value to fields, and those of all values within it. The elements of a list
// share one path, so that their number does not matter.
func addFields(fields map[string]struct{}, depth int, path string, value any) {
	if depth > maxShapeDepth || len(fields) > maxShapeFields {
		return
	}

	switch container := value.(type) {
	case map[string]any:
		for _, name := range slices.Sorted(maps.Keys(container)) {
			shortName := name[:min(len(name), maxFieldName)]
			addFields(fields, depth+1, path+"."+withoutDigits(shortName), container[name])
		}
	case []any:
		for _, element := range container {
			addFields(fields, depth+1, path+"[]", element)
		}
	}

	fields[path+" "+kindOf(value)] = struct{}{}
}

// kindOf names the kind of a JSON value. Empty strings and negative numbers are kinds of their own.
func kindOf(value any) string {
	switch v := value.(type) {
	case map[string]any:
		return "object"
	case []any:
		return "list"
	case string:
		if v == "" {
			return "empty"
		}
		return "text"
	case float64:
		if v < 0 {
			return "negative"
		}
		return "number"
	case bool:
		return "boolean"
	default:
		return "null"
	}
}

func withoutDigits(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsDigit(r) {
			return -1 // strings.Map drops the rune
		}
		return r
	}, text)
}
