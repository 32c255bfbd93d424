// This file reads and writes the value of QUEUES: names between commas, or a JSON list for names that contain one.

package config

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"
)

// ParseQueueList returns the names in a value. Names in a JSON list are exact. Those between commas are trimmed, and empty ones
// are left out.
func ParseQueueList(value string) []string {
	if names, isJSON := parseJSON(value); isJSON {
		return names
	}

	var names []string
	for part := range strings.SplitSeq(value, ",") {
		if name := strings.TrimSpace(part); name != "" {
			names = append(names, name)
		}
	}
	return names
}

// IsJSONQueueList reports whether ParseQueueList reads the value as a JSON list.
func IsJSONQueueList(value string) bool {
	_, isJSON := parseJSON(value)
	return isJSON
}

var startOfJSON = regexp.MustCompile(`^\s*\[\s*"`)

// parseJSON accepts only a valid list of one or more strings, because names such as [eu] or [1] are legal too.
func parseJSON(value string) (names []string, isJSON bool) {
	if !startOfJSON.MatchString(value) || !utf8.ValidString(value) { // the decoder would replace invalid bytes
		return nil, false
	}

	err := json.Unmarshal([]byte(value), &names)
	return names, err == nil
}

// A shell removes the double quotes of a list that is not in single quotes, which leaves [a, b].
var startOfDamagedJSON = regexp.MustCompile(`^\s*\[(\s*["']|[^\]]*,)`)

// isDamagedJSON reports whether a value was probably meant as a JSON list, but is none.
func isDamagedJSON(value string) bool {
	return startOfDamagedJSON.MatchString(value) && !IsJSONQueueList(value)
}

var inBrackets = regexp.MustCompile(`^\s*\[[^\]]*\]\s*$`)

// isNameInBrackets reports whether a value may be what a shell leaves of a JSON list with one name, such as [orders].
func isNameInBrackets(value string) bool {
	return inBrackets.MatchString(value) && !json.Valid([]byte(value))
}

// FormatQueueList returns a value that ParseQueueList reads as these names. It is a JSON list only if commas would not do.
func FormatQueueList(names ...string) string {
	withCommas := strings.Join(names, ", ")
	if slices.Equal(ParseQueueList(withCommas), names) {
		return withCommas
	}

	var list strings.Builder
	encoder := json.NewEncoder(&list)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(names) //nolint:errcheck // cannot fail for strings and a Builder
	return strings.TrimSpace(list.String())
}
