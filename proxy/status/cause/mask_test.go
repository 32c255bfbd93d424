package cause

import (
	"slices"
	"testing"

	"rabbitonce/proxy/test/kit/must"
)

func TestAFullNameFromTheBodyIsMaskedWithoutQuotes(t *testing.T) {
	values := []string{"Zoë Lefèvre", "Ann O'Neil-Weiß", "Anna Maria Berg", "Anna Maria", "山田 太郎", "Payment", "not found"}
	message := Message{HasValue: func(text string) bool { return slices.Contains(values, text) }}

	for text, want := range map[string]string{
		"Customer Zoë Lefèvre is over the limit": "Customer * is over the limit",
		"Ann O'Neil-Weiß is blocked":             "* is blocked",
		"no account for Anna Maria Berg.":        "no account for *.",
		"Test order by 山田 太郎":                    "Test order by *",
		"Payment Provider not found":             "Payment Provider not found",
	} {
		must.Equal(t, text, want, Mask(text, message))
	}
}
