package login

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	// maxSession limits a token, and the cookies. Few servers accept a longer header.
	maxSession = 16 << 10
	// maxLifetime is the largest expires_in, in seconds. A larger number is a date, or stands for "never".
	maxLifetime = 1e9
)

var (
	// oauthCode matches the errors of RFC 6749, 5.2. Nothing else of a login's answer is ever shown.
	oauthCode = regexp.MustCompile(`"(invalid_(?:client|grant|scope|request)|unauthorized_client|unsupported_grant_type)"`)
	// headerText matches what a header can carry unchanged.
	headerText = regexp.MustCompile(`^[ -~]*$`)
)

// statusError describes an answer with an error status.
func statusError(status int, body []byte) *Error {
	failure := &Error{Problem: describeStatus(status, body), Advice: checkServer, kind: kindOf(status)}
	if failure.kind == refused {
		failure.Advice = checkAccount
	}
	return failure
}

func describeStatus(status int, body []byte) string {
	if code := oauthCode.FindSubmatch(body); code != nil {
		return fmt.Sprintf("status %d (%s)", status, code[1])
	}
	return fmt.Sprintf("status %d", status)
}

// readSession returns the session in a 2xx or a redirect.
func (r *Request) readSession(response *http.Response, body []byte, needs Needs, began time.Time) (*Session, *Error) {
	fields, err := r.readFields(response.Header, body) // the error may quote the answer

	session := &Session{began: began}
	if needs.Token {
		session.Token = textOf(fields["access_token"])
	}
	if needs.Cookies {
		session.Cookies = cookiesOf(response)
	}
	if lifetime := lifetimeOf(fields["expires_in"]); lifetime > 0 {
		session.setLifetime(lifetime)
	}

	status := describeStatus(response.StatusCode, body)

	switch {
	case err != nil && r.Answer != nil:
		return nil, &Error{Problem: status + ", but the answer lacks what FORWARD_LOGIN_ANSWER reads", Advice: checkAnswer, kind: refused}
	case needs.Token && session.Token == "":
		return nil, &Error{Problem: status + ", but no access_token", Advice: checkAnswer, kind: refused}
	case needs.Cookies && session.Cookies == "":
		return nil, &Error{Problem: status + ", but no cookie", Advice: checkAccount, kind: refused}
	case max(len(session.Token), len(session.Cookies)) > maxSession, !headerText.MatchString(session.Token):
		return nil, &Error{Problem: status + ", but the session exceeds 16 KiB or is not printable ASCII", Advice: checkAnswer, kind: refused}
	case hasCome(session.endAt, time.Now()):
		return nil, &Error{Problem: status + ", but expires_in was over when the answer arrived", Advice: checkServer, kind: unclear}
	}
	return session, nil
}

// readFields returns the JSON object that FORWARD_LOGIN_ANSWER yields, or else that of the answer.
func (r *Request) readFields(header http.Header, body []byte) (fields map[string]any, err error) {
	body = bytes.TrimPrefix(body, []byte("\ufeff"))

	if r.Answer != nil {
		body, err = r.Answer.Render(nil, body, func(name string) string { return header.Get(strings.TrimPrefix(name, "header:")) })
		if err != nil {
			return nil, err
		}
	}

	decoder := json.NewDecoder(bytes.NewReader(body))
	decoder.UseNumber()
	err = decoder.Decode(&fields)
	return fields, err
}

// textOf returns a JSON string or number as text, and "" for any other value.
func textOf(value any) string {
	switch value := value.(type) {
	case string:
		return strings.TrimSpace(value)
	case json.Number:
		return value.String()
	}
	return ""
}

// lifetimeOf reads expires_in, which some servers send as a string. It returns 0 if that names no lifetime.
func lifetimeOf(expiresIn any) time.Duration {
	seconds, err := strconv.ParseFloat(textOf(expiresIn), 64)
	if err == nil && 1 <= seconds && seconds < maxLifetime {
		return time.Duration(seconds * float64(time.Second))
	}
	return 0
}

// cookiesOf returns the Cookie header that follows an answer. A login often sets a cookie twice, or deletes one.
func cookiesOf(response *http.Response) string {
	var pairs []string

	for _, cookie := range response.Cookies() {
		prefix := cookie.Name + "="
		pairs = slices.DeleteFunc(pairs, func(earlier string) bool { return strings.HasPrefix(earlier, prefix) })

		expired := cookie.MaxAge == 0 && hasCome(cookie.Expires, time.Now()) // Max-Age takes precedence (RFC 6265, 5.3)
		switch {
		case cookie.MaxAge < 0, expired:
		case cookie.Quoted:
			pairs = append(pairs, prefix+`"`+cookie.Value+`"`)
		default:
			pairs = append(pairs, prefix+cookie.Value)
		}
	}
	return strings.Join(pairs, "; ")
}
