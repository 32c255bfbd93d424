package terminal

import (
	"strings"
	"testing"

	"pgregory.net/rapid"

	"rabbitonce/proxy/internal/dev/kit/must"
	"rabbitonce/proxy/internal/dev/kit/testseed"
)

func TestWrap(t *testing.T) {
	for text, want := range map[string]string{
		"":                          "",
		"one two three four":        "one two|three four",
		"  one  two three":          "  one  two|three",
		"see http://a.example/b ok": "see|http://a.example/b|ok",
		"run `a b c d e f g`, then": "run|`a b c d e f g`,|then",
		"so rabbitonce resume 'a b' --all-replicas now ok":      "so|rabbitonce resume 'a b' --all-replicas now|ok",
		"rabbitonce tries again":                                "rabbitonce|tries|again",
		"run rabbitmqctl set_policy a '{b, c. d}' e.f. Then go": "run|rabbitmqctl set_policy a '{b, c. d}' e.f.|Then go",
		"a ` b c d e f": "a ` b c d|e f",
		"注文注文 注文":       "注文注文|注文",
	} {
		must.Equal(t, text, want, strings.Join(Wrap(text, 10), "|"))
	}
}

func TestWrapKeepsEveryWord(t *testing.T) {
	testseed.Check(t, func(t *rapid.T) {
		text := rapid.StringOf(rapid.SampledFrom([]rune("ab注`  "))).Draw(t, "text")
		columns := rapid.IntRange(-1, 30).Draw(t, "columns")

		lines := Wrap(text, columns)

		words := func(text string) string { return strings.Join(strings.Fields(text), " ") }
		if words(text) != words(strings.Join(lines, " ")) {
			t.Fatalf("became %q", lines)
		}
		for _, line := range lines {
			if Width(line) > columns && len(splitWords(line)) > 1 {
				t.Fatalf("too long: %q", line)
			}
		}
	})
}
