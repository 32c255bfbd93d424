package login

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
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
	// errorCodes match a field that names the error by a word, and the errors of RFC 6749, 5.2 in any field. Other text of
	// a login's answer is never shown, because it may hold a secret that no setting names.
	errorCodes = []*regexp.Regexp{
		regexp.MustCompile(`(?i)"error(?:_?code)?"\s*:\s*"([a-z]{1,20}(?:_[a-z]{1,20}){0,5})"`),
		regexp.MustCompile(`"(invalid_(?:client|grant|scope|request)|unauthorized_client|unsupported_grant_type)"`),
	}
	// entraCode matches the number by which Microsoft Entra tells the causes of one error code apart.
	entraCode = regexp.MustCompile(`\bAADSTS\d{4,10}\b`)
	// headerText matches what a header can carry unchanged.
	headerText = regexp.MustCompile(`^[ -~]*$`)
)

// answer is the complete answer to a login.
type answer struct {
	status int
	header http.Header
	body   []byte
}

// describe returns the status, and the error's codes unless they repeat the password.
func (a answer) describe(password string) string {
	var codes []string
	for _, pattern := range errorCodes {
		if match := pattern.FindSubmatch(a.body); match != nil {
			codes = append(codes, string(match[1]))
			break
		}
	}
	if code := entraCode.Find(a.body); code != nil {
		codes = append(codes, string(code))
	}

	shown := strings.Join(codes, ", ")
	if shown == "" || password != "" && strings.Contains(shown, password) {
		return fmt.Sprintf("status %d", a.status)
	}
	return fmt.Sprintf("status %d (%s)", a.status, shown)
}

// statusError describes an answer with an error status.
func (r *Request) statusError(a answer, password string) *Error {
	failure := &Error{Problem: r.Redact(a.describe(password)), Advice: checkServer, kind: kindOf(a.status)}

	switch {
	case failure.kind == refused:
		failure.Advice = checkAccount
	case a.status == http.StatusTooManyRequests:
		failure.Advice = checkLimit
		failure.retryAfter = r.RetryAfter(a.header, time.Now())
	}
	return failure
}

// readSession returns the session in a 2xx or a redirect.
func (r *Request) readSession(a answer, password string, needs Needs, began time.Time) (*Session, *Error) {
	fields, err := r.readFields(a.header, a.body) // the error may quote the answer

	session := &Session{password: password, began: began}
	if needs.Token {
		session.Token = textOf(fields["access_token"])
	}
	if needs.Cookies {
		session.Cookies = cookiesOf(a.header)
	}
	if lifetime := lifetimeOf(fields["expires_in"]); lifetime > 0 {
		session.setLifetime(lifetime)
	}

	var failure *Error

	switch {
	case err != nil && r.Answer != nil:
		failure = &Error{Problem: "the answer lacks what FORWARD_LOGIN_ANSWER reads", Advice: checkService + setAnswer, kind: sessionless}
	case needs.Token && session.Token == "":
		failure = &Error{Problem: "no access_token", Advice: checkService + setAnswer, kind: sessionless}
	case needs.Cookies && session.Cookies == "":
		failure = &Error{Problem: "no cookie", Advice: checkService + checkAccount, kind: sessionless}
	case max(len(session.Token), len(session.Cookies)) > maxSession, !headerText.MatchString(session.Token):
		failure = &Error{Problem: "the session exceeds 16 KiB or is not printable ASCII", Advice: setAnswer, kind: refused}
	case hasCome(session.endAt, time.Now()):
		failure = &Error{Problem: "expires_in was over when the answer arrived", Advice: checkServer, kind: unclear}
	default:
		return session, nil
	}

	failure.Problem = r.Redact(a.describe(password)) + ", but " + failure.Problem
	if target := r.RedactLocation(a.header.Get("Location")); a.status/100 == 3 && target != "" {
		failure.Problem += "; it redirects to " + target
		failure.Advice = checkRedirect
	}
	return nil, failure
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
