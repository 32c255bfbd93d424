package id

import (
	"fmt"
	"regexp"
)

// typos are likely mistakes in DEDUP_ID_FROM. Unnoticed, they would become part of the name of a header or a JSON
// member, and the source would never match.
var typos = []struct {
	pattern    *regexp.Regexp
	correction string
	problem    string
}{
	{
		pattern:    regexp.MustCompile(`\s+#\s.*`),
		correction: "",
		problem:    "includes a comment",
	},
	{
		pattern:    regexp.MustCompile(`^(header|json):\s+`),
		correction: "$1:",
		problem:    "has a blank after the colon",
	},
	{
		pattern:    regexp.MustCompile(`([^+;\s])[;\s]+(message-id|correlation-id|header:|json:/)`),
		correction: "$1,$2",
		problem:    "lacks a comma",
	},
	{
		pattern:    regexp.MustCompile(`(^|\+)routing_key(\+|$)`),
		correction: "${1}routing-key${2}",
		problem:    "has an underscore",
	},
	{
		pattern:    regexp.MustCompile(`\s*;\s*hash$`),
		correction: ",hash",
		problem:    "lacks a comma",
	},
}

// checkTypos returns an error that suggests a correction if source has a known typo.
func checkTypos(source string) error {
	for _, typo := range typos {
		corrected := typo.pattern.ReplaceAllString(source, typo.correction)
		if corrected != source {
			return fmt.Errorf("%q %s: did you mean %q?", source, typo.problem, corrected)
		}
	}
	return nil
}
