package falsesuccess

import (
	"bytes"
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"testing"
)

// FuzzSign checks that no body breaks a rule, and that JSON is read as encoding/json reads it.
func FuzzSign(f *testing.F) {
	for shown := none; shown <= emptyFromProxy; shown++ {
		for _, body := range bodies[shown] {
			f.Add([]byte(body))
		}
	}

	f.Fuzz(func(t *testing.T, body []byte) {
		plain := Answer{Status: http.StatusOK, Body: slices.Clone(body)}
		shown := strongest(plain)
		if !bytes.Equal(plain.Body, body) {
			t.Fatal("the body has changed")
		}

		before, found := BeforeSourceCode(body)
		if shown == sourceCode && (!found || len(before) > 0) {
			t.Fatalf("of source code, %q would be shown", before)
		}

		var finder JSONErrorFinder
		for i := range body {
			finder.scan(body[i : i+1])
		}
		if finder.Found() != isJSONError(body) {
			t.Fatal("JSON is judged differently if it arrives byte by byte")
		}

		if want, isComparable := signByDecoder(body); isComparable && shown != want {
			t.Fatalf("the sign is %d, and %d by encoding/json", shown, want)
		}
	})
}

// signByDecoder judges valid JSON with the standard library. The rule goes by spelling, so escaped letters and unusual
// ways to write zero are not comparable.
func signByDecoder(body []byte) (shown sign, isComparable bool) {
	if !json.Valid(body) || bytes.Contains(body, []byte(`\u`)) {
		return none, false
	}

	var list []json.RawMessage
	isList := json.Unmarshal(body, &list) == nil
	if !isList {
		list = []json.RawMessage{body}
	}

	for _, element := range list {
		object, isComparable := decodeObject(element)
		_, isRPC := object["jsonrpc"]

		switch {
		case !isComparable:
			return none, false
		case isList && !isRPC:
			return none, true
		case isErrorObject(object):
			return errorBody, true
		}
	}
	return none, true
}

// decodeObject returns nil for any other value. A repeated or very long name is not comparable.
func decodeObject(text []byte) (object map[string]any, isComparable bool) {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	if first, err := decoder.Token(); err != nil || first != json.Delim('{') {
		return nil, true
	}

	object = map[string]any{}
	seen := map[string]bool{}
	for decoder.More() {
		token, err := decoder.Token()
		name, isName := token.(string)

		var value any
		if err != nil || !isName || decoder.Decode(&value) != nil {
			return nil, false
		}
		if seen[lowerASCII(name)] || len(name) > keptOfMember/3 || strings.ContainsAny(name, "\"\\") {
			return nil, false
		}
		seen[lowerASCII(name)] = true
		object[name] = value
	}
	return object, true
}

func isErrorObject(object map[string]any) bool {
	var hasCode, hasMessage bool
	for name, value := range object {
		name = lowerASCII(name)
		if isErrorMember(name, value) {
			return true
		}

		hasCode = hasCode || name == "code" && isErrorNumber(value)
		hasMessage = hasMessage || strings.HasSuffix(name, "message") || strings.HasSuffix(name, "msg")
	}

	_, hasErrorMessage := object["errorMessage"]
	return hasCode && hasMessage || hasErrorMessage && !isEmptyValue(object["errorType"])
}

func isErrorMember(name string, value any) bool {
	switch name {
	case "error", "errors":
		return !isEmptyValue(value)
	case "success", "ok":
		return value == false
	case "statuscode":
		return isErrorNumber(value)
	case "status":
		text, _ := value.(string) // any other value has no word of failure
		return text == "RETRY" || text == "DROP" || lowerASCII(text) == "error" || lowerASCII(text) == "fail" || isErrorNumber(value)
	}
	return false
}

func isErrorNumber(value any) bool {
	text, _ := value.(json.Number) // any other value gives an error below
	number, err := text.Int64()
	return err == nil && 400 <= number && number <= 599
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
