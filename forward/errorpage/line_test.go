package errorpage

import (
	"strings"
	"testing"
)

func TestTheLineOfALongAnswerNamesItsError(t *testing.T) {
	traceback := tracebackStart + strings.Repeat(`\n  File \"sale.py\"`, 30)

	for name, c := range map[string]struct{ response, want string }{
		"short":              {`{"error":"no stock","at":1}`, `{"error":"no stock","at":1}`},
		"after a traceback":  {`{"error":{"code":200,"data":{"debug":"` + traceback + `","message":"no\nstock"}}}`, "no stock"},
		"before a traceback": {`{"error":["no stock","` + traceback + `"]}`, `{"error":["no stock","Traceback`},
		"without an error":   {`{"debug":"` + traceback + `"}`, `{"debug":"Traceback`},
	} {
		if got := Line(c.response); !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: the line is %q, want it to begin with %q", name, got, c.want)
		}
	}
}

func TestFirstLine(t *testing.T) {
	long := strings.Repeat("a", 199)
	for response, want := range map[string]string{"": "", "\n a\r\nb": "a", "{\n  \"a\": 1\n}": `{ "a": 1 }`, long + "ä": long + "?..."} {
		if got := FirstLine(response); got != want {
			t.Errorf("%q: %q, want %q", response, got, want)
		}
	}
}
