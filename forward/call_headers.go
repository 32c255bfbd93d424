package forward

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"rabbitonce/forward/internal/login"
)

// fixedHeaders are the lines of FORWARD_LOGIN_HEADERS or FORWARD_LOOKUP_HEADERS. They have no value of a message.
type fixedHeaders []customHeader

// parseFixedHeaders parses the named setting by the rules of FORWARD_HEADERS.
func parseFixedHeaders(variable, text, queue string) (fixedHeaders, error) {
	headers, err := parseCustomHeaders(text, queue)

	if errors.Is(err, errPlaceholder) || slices.ContainsFunc(headers, customHeader.hasPlaceholder) {
		return nil, fmt.Errorf("%s has a placeholder that does not exist there: its lines are the same for all messages", variable)
	}
	if err != nil {
		return nil, errors.New(strings.Replace(err.Error(), "FORWARD_HEADERS", variable, 1))
	}
	return headers, nil
}

// applyTo replaces a request's headers of the same names. An empty value removes a header. session may be nil.
func (f fixedHeaders) applyTo(request *http.Request, session *login.Session) {
	for _, header := range f {
		value := header.value.String()
		if session != nil {
			value = session.Fill(value)
		}

		switch {
		case header.name == "Host":
			request.Host = value
		case value == "":
			request.Header.Del(header.name)
		default:
			request.Header.Set(header.name, value)
		}
	}
}
