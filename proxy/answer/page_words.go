package answer

import (
	"strings"
)

// sentence begins with a capital and ends with a full stop.
func Sentence(words string) string {
	if words == "" {
		return ""
	}
	words = Capitalize(words)
	if strings.ContainsAny(words[len(words)-1:], ".?!") {
		return words
	}
	return words + "."
}

// Capitalize begins with a capital letter.
func Capitalize(words string) string {
	if words == "" {
		return ""
	}
	return strings.ToUpper(words[:1]) + words[1:]
}
