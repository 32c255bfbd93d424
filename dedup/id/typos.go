package id

import (
	"fmt"
	"regexp"
)

// typos would otherwise become part of a header's or a JSON member's name, and the source would never match.
var typos = []struct {
	pattern          *regexp.Regexp
	correction, what string
}{
	{regexp.MustCompile(`\s+#\s.*`), "", "includes a comment"},
	{regexp.MustCompile(`^(header|json):\s+`), "$1:", "has a blank after the colon"},
	{regexp.MustCompile(`([^+;\s])[;\s]+(message-id|correlation-id|header:|json:/)`), "$1,$2", "lacks a comma"},
	{regexp.MustCompile(`\s*;\s*hash$`), ",hash", "lacks a comma"},
}

func checkTypos(source string) error {
	for _, typo := range typos {
		if likely := typo.pattern.ReplaceAllString(source, typo.correction); likely != source {
			return fmt.Errorf("%q %s: did you mean %q?", source, typo.what, likely)
		}
	}
	return nil
}
