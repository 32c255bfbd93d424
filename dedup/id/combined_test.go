package id

import "testing"

func TestCombinedPlaces(t *testing.T) {
	e := Envelope{
		MessageID: "m", Headers: map[string]any{"a": "1", "a+b": "2", "a+hash": "3", "a+message-id": "4", "unset": "NULL"},
		Body: []byte(`{"a":"x+~","row":0,"c++":5,"b":6,"b+json:":{"a":7}}`),
	}
	for entry, want := range map[string]string{
		"header:a+b": "2", "header:a+hash": "3", "header:a+message-id": "4", "json:/c++": "5", "json:/b+json:/a": "7",
		"message-id+header:a+b": "m+2", "json:/c+++json:/a": "5+x~1~0", "json:/b + json:/row": "6+0",
		"json:/row+json:/row": "", "message-id+header:unset": "", "message-id+json:/absent": "",
	} {
		s := ParseSources(entry)
		if got, _ := s.Identify(e); got.Value != want || s.Problems() != nil {
			t.Errorf("%s: %q, want %q; problems %q", entry, got.Value, want, s.Problems())
		}
	}
}

func FuzzCombinedIDsDiffer(f *testing.F) {
	f.Add("a+b", "c", "a", "b+c")
	f.Add("a~1", "c", "a+", "c")
	s := ParseSources("message-id+correlation-id")
	f.Fuzz(func(t *testing.T, a, b, c, d string) {
		one, ok := s.Identify(Envelope{MessageID: a, CorrelationID: b})
		other, _ := s.Identify(Envelope{MessageID: c, CorrelationID: d})
		if ok && (one == other) != (a == c && b == d) {
			t.Errorf("%q and %q", one, other)
		}
	})
}

// An entry that names one place of a message means that place, and explaining any message is safe.
func FuzzEntry(f *testing.F) {
	for _, body := range []string{`{"a":1,"b":[0]}`, `{"a+json:":{"b":[1]}}`, `{"A":NaN}`, "\ufeff[1,]", `"{}"`} {
		f.Add("json:/a+json:/b/0", []byte(body))
	}
	f.Fuzz(func(t *testing.T, entry string, body []byte) {
		s, e := ParseSources(entry), Envelope{Body: body}
		s.Explain(e)
		got, _ := s.Identify(e)
		if want, ok := valueOf(s.First(), &e); ok && !IsMissing(want) && got.Value != want {
			t.Errorf("%q, want %q", got.Value, want)
		}
	})
}
