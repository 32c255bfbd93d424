package falsesuccess

import (
	"bytes"
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"testing"
)

// FuzzSign checks that no body breaks the rule, that settings only ever take signs away, and that JSON is read as
// encoding/json reads it.
func FuzzSign(f *testing.F) {
	for sign := None; sign <= EmptyFromProxy; sign++ {
		for _, body := range bodies[sign] {
			f.Add([]byte(body))
		}
	}

	f.Fuzz(func(t *testing.T, body []byte) {
		plain := Answer{Status: http.StatusOK, Body: slices.Clone(body)}
		sign := plain.Sign()
		if !bytes.Equal(plain.Body, body) {
			t.Fatal("the body has changed")
		}

		confirmed := Answer{Status: http.StatusOK, Body: body, HasDoneText: true}
		wantConfirmed := None
		if sign == SourceCode || sign == FatalError {
			wantConfirmed = sign
		}
		if got := confirmed.Sign(); got != wantConfirmed {
			t.Fatalf("the sign %d becomes %d with FORWARD_DONE_TEXT", sign, got)
		}

		before, found := BeforeSourceCode(body)
		if sign == SourceCode && (!found || len(before) > 0) {
			t.Fatalf("of source code, %q would be shown", before)
		}

		if want, isComparable := signByDecoder(body); isComparable && sign != want {
			t.Fatalf("the sign is %d, and %d by encoding/json", sign, want)
		}
	})
}

// signByDecoder judges valid JSON with the standard library. The rule goes by spelling, so escaped letters and unusual
// ways to write zero are not comparable.
func signByDecoder(body []byte) (sign Sign, isComparable bool) {
	if !json.Valid(body) || bytes.Contains(body, []byte(`\u`)) {
		return None, false
	}

	decoder := json.NewDecoder(bytes.NewReader(body))
	decoder.UseNumber()
	if first, err := decoder.Token(); err != nil || first != json.Delim('{') {
		return None, true
	}

	for decoder.More() {
		token, err := decoder.Token()
		name, isName := token.(string)

		var value any
		if err != nil || !isName || decoder.Decode(&value) != nil {
			return None, false
		}
		if isErrorMember(lowerASCII(name), value) {
			return ErrorBody, true
		}
	}
	return None, true
}

func isErrorMember(name string, value any) bool {
	switch name {
	case "error", "errors":
		return !isEmptyValue(value)
	case "success", "ok":
		return value == false
	case "status":
		text, _ := value.(string) // any other value is no failure
		return text == "RETRY" || text == "DROP" || lowerASCII(text) == "error" || lowerASCII(text) == "fail"
	}
	return false
}

func isEmptyValue(value any) bool {
	switch v := value.(type) {
	case map[string]any:
		return len(v) == 0
	case []any:
		return len(v) == 0
	}
	return slices.Contains([]any{nil, false, "", "0", json.Number("0"), json.Number("0.0")}, value)
}

func lowerASCII(text string) string {
	return strings.Map(func(r rune) rune {
		if 'A' <= r && r <= 'Z' {
			return r + 'a' - 'A'
		}
		return r
	}, text)
}
