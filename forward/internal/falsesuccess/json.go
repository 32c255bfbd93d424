package falsesuccess

import (
	"bytes"

	"rabbitonce/forward/internal/ascii"
)

// StartsLikeJSON reports whether a body begins with an object, a list or a string.
func StartsLikeJSON(body []byte) bool {
	text := trim(body)
	return len(text) > 0 && (text[0] == '{' || text[0] == '[' || text[0] == '"')
}

// isJSONError reports whether the text is JSON whose top level says that the call failed.
func isJSONError(text []byte) bool {
	var finder JSONErrorFinder
	finder.scan(text)
	return finder.Found()
}

// members is what the members of one object have shown so far.
type members struct {
	hasError        bool
	hasErrorCode    bool // accounts and products have codes too, so it needs a message beside it
	hasMessage      bool
	hasErrorType    bool // with hasErrorMessage, this is how AWS Lambda reports an exception
	hasErrorMessage bool
	isRPC           bool
}

// add notes a member. Its name has no quotes, and a long value is cut.
func (m *members) add(name, value []byte) {
	switch {
	case ascii.EqualFold(name, "code"):
		m.hasErrorCode = isErrorStatus(value)
	case string(name) == "jsonrpc":
		m.isRPC = true
	case string(name) == "errorType":
		m.hasErrorType = !isEmpty(value)
	case hasSuffixFold(name, "message"), hasSuffixFold(name, "msg"):
		m.hasMessage = true
		m.hasErrorMessage = m.hasErrorMessage || string(name) == "errorMessage"
	case reportsError(name, value):
		m.hasError = true
	}
}

func (m *members) showError() bool {
	return m.hasError || m.hasErrorCode && m.hasMessage || m.hasErrorType && m.hasErrorMessage
}

// reportsError reports whether a member is an error of JSON-RPC, GraphQL, JSend, Dapr or their likes. The status
// "failed" is none: that is how an API describes a payment that it has recorded.
func reportsError(name, value []byte) bool {
	switch {
	case ascii.EqualFold(name, "error"), ascii.EqualFold(name, "errors"):
		return !isEmpty(value)
	case ascii.EqualFold(name, "success"), ascii.EqualFold(name, "ok"):
		return string(value) == "false"
	case ascii.EqualFold(name, "statusCode"):
		return isErrorStatus(value)
	case ascii.EqualFold(name, "status"):
		isDaprFailure := string(value) == `"RETRY"` || string(value) == `"DROP"`
		return isDaprFailure || isErrorStatus(value) || ascii.EqualFold(value, `"error"`) || ascii.EqualFold(value, `"fail"`)
	}
	return false
}

// isErrorStatus reports whether a value is a number from 400 to 599.
func isErrorStatus(value []byte) bool {
	return len(value) == 3 && (value[0] == '4' || value[0] == '5') && ascii.IsDigit(value[1]) && ascii.IsDigit(value[2])
}

// isEmpty reports whether a value is one by which services say that there is no error.
func isEmpty(value []byte) bool {
	switch string(value) {
	case "null", "false", "0", "0.0", `""`, `"0"`, "{}", "[]":
		return true
	}
	return false
}

func hasSuffixFold(text []byte, suffix string) bool {
	return len(text) >= len(suffix) && bytes.EqualFold(text[len(text)-len(suffix):], []byte(suffix))
}
