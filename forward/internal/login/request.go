package login

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"time"

	"rabbitonce/forward/internal/clientcert"
)

const (
	timeout   = 10 * time.Second
	maxAnswer = 1 << 20
)

// Template builds the login's body, or reads its answer.
type Template interface {
	Render(buffer, message []byte, valueOf func(placeholder string) string) ([]byte, error)
}

// Request says how to log in.
type Request struct {
	Name      string            // the URL without secrets
	Head      *http.Request     // a GET with the URL and the headers
	Transport http.RoundTripper // writes the request on the caller's goroutine
	Body      Template          // makes the login a POST; may be nil
	Answer    Template          // nil for the answer of OAuth2

	// These read an answer as the queue's other requests do.
	Redact         func(text string) string
	RedactLocation func(location string) string
	RetryAfter     func(header http.Header, now time.Time) time.Duration

	BasicUser    string // if set, it is sent with the password as HTTP Basic
	Password     string // as it was at the start
	PasswordFile string // may be empty
}

// send logs in once. It follows no redirect.
func (r *Request) send(ctx context.Context, password string, needs Needs) (*Session, *Error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	connected := false
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{WroteRequest: func(httptrace.WroteRequestInfo) { connected = true }})

	request, err := r.build(ctx, password)
	if err != nil { // a program's error may quote the password
		return nil, &Error{Problem: "FORWARD_LOGIN_BODY cannot hold the password", Advice: checkAccount, kind: refused}
	}

	began := time.Now()
	response, err := r.Transport.RoundTrip(request)
	_, certificateRefused := errors.AsType[*clientcert.Refusal](err) // TLS 1.3 says so only after the request
	if err != nil && (!connected || certificateRefused) {
		return nil, &Error{Problem: err.Error(), Advice: checkAddress, kind: unreached}
	}
	if err != nil {
		return nil, unanswered(ctx, err)
	}
	defer response.Body.Close()

	body, err := io.ReadAll(io.LimitReader(response.Body, maxAnswer))
	received := answer{status: response.StatusCode, header: response.Header, body: body}

	if received.status >= http.StatusBadRequest { // a refusal counts even if its body breaks off
		return nil, r.statusError(received, password)
	}
	if err != nil {
		return nil, unanswered(ctx, err)
	}
	return r.readSession(received, password, needs, began)
}

// unanswered describes a login that was sent, and got no complete answer. The transport's errors quote no answer.
func unanswered(ctx context.Context, err error) *Error {
	problem := "no complete answer: " + err.Error()
	if ctx.Err() != nil {
		problem = fmt.Sprintf("no complete answer in %v", timeout)
	}
	return &Error{Problem: problem, Advice: checkServer, kind: unclear}
}

func (r *Request) build(ctx context.Context, password string) (*http.Request, error) {
	request := r.Head.Clone(ctx)
	user := r.BasicUser

	if r.Body != nil {
		body, err := r.Body.Render(nil, nil, func(string) string { return password }) // it has no other placeholder
		if err != nil {
			return nil, err
		}

		request.Method = http.MethodPost
		request.Body = io.NopCloser(bytes.NewReader(body))
		request.ContentLength = int64(len(body))

		if isOAuth2(body) { // RFC 6749, 2.3.1
			user = url.QueryEscape(user)
			password = url.QueryEscape(password)
		}
	}

	if user != "" {
		request.SetBasicAuth(user, password)
	}
	return request, nil
}

// isOAuth2 reports whether a body is a form with grant_type.
func isOAuth2(body []byte) bool {
	return bytes.HasPrefix(body, []byte("grant_type=")) || bytes.Contains(body, []byte("&grant_type="))
}
