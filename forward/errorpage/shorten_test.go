package errorpage

import (
	"strings"
	"testing"
)

func TestShorteningAllocatesNothingForEachCharacter(t *testing.T) {
	body := []byte(`{"debug":"` + strings.Repeat(`File \"sale.py\"\n`, 3400) + `","message":"no stock"}`)

	allocations := testing.AllocsPerRun(1, func() { ShortenStrings(body, 1024) })
	if allocations > 20 {
		t.Errorf("%v allocations for %d bytes", allocations, len(body))
	}
}

func TestShorteningKeepsAStringThatBreaksOff(t *testing.T) {
	long := strings.Repeat("x", 2000)
	short := long[:399] + gap + long[:399]

	for _, end := range []string{``, `"`, `"a`, `"a\`, `"a\"`, `"\u00`, "\"\xe2"} {
		got := string(ShortenStrings([]byte(`["`+long+`",`+end), 1024))
		if want := `["` + short + `",` + end; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
