package fastcgi

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"net"
	"net/http"
)

// Transport makes requests without a body, such as health checks and lookups.
type Transport struct {
	Dial      func(context.Context) (net.Conn, error)
	ScriptFor func(requestPath string) Script
	MaxBody   int
}

// RoundTrip implements http.RoundTripper. An answer with a Problem is an error, because the script did not choose its
// status.
func (t *Transport) RoundTrip(httpRequest *http.Request) (*http.Response, error) {
	request := Request{
		Script: t.ScriptFor(httpRequest.URL.Path),
		Method: httpRequest.Method,
		URI:    httpRequest.URL.RequestURI(),
		Host:   httpRequest.Host,
	}
	for name := range httpRequest.Header {
		request.Header = append(request.Header, Field{Name: name, Value: httpRequest.Header.Get(name)})
	}

	answer, err := t.send(httpRequest.Context(), &request)
	if err != nil {
		return nil, err
	}
	if err := answer.Problem(); err != nil {
		return nil, &answerError{error: err, answer: &answer}
	}

	return &http.Response{
		StatusCode: answer.Status,
		Header:     answer.Header,
		Body:       &answerBody{Reader: bytes.NewReader(answer.Body), answer: &answer},
		Request:    httpRequest,
	}, nil
}

// Find checks that php-fpm has the script, without running it: to a request without a method, php-fpm only answers
// whether the file exists. The error is ErrScript for a missing script, and errors.ErrUnsupported for another server.
func (t *Transport) Find(ctx context.Context, script Script) error {
	// Another server might run the file, so first ask for a file that cannot exist and expect php-fpm's answer.
	missing := Script{File: "/rabbitonce-no-such-path.php"}
	answer, err := t.send(ctx, &Request{Script: missing, URI: "/"})
	if err != nil {
		return err
	}
	isPHPFPM := answer.Status == http.StatusNotFound && len(answer.Body) == 0
	if !isPHPFPM {
		return errors.ErrUnsupported
	}

	withoutRoute := Script{File: script.File}
	answer, err = t.send(ctx, &Request{Script: withoutRoute, URI: "/", skipsPathCache: true})
	if err == nil && answer.Status == http.StatusNotFound {
		return ErrScript
	}
	return err
}

// send makes a request without a body on a new connection, and reads the answer.
func (t *Transport) send(ctx context.Context, request *Request) (Answer, error) {
	head, err := request.AppendHead(nil)
	if err != nil {
		return Answer{}, err
	}

	conn, err := t.Dial(ctx)
	if err != nil {
		return Answer{}, err
	}
	defer func() { _ = conn.Close() }()

	stopWatching := context.AfterFunc(ctx, func() { _ = conn.Close() })
	defer stopWatching()

	withEmptyBody := AppendBody(head, nil)
	_, _ = conn.Write(withEmptyBody) // if this fails, the read fails too, with a better error
	answer, err := ReadAnswer(bufio.NewReader(conn), t.MaxBody)
	if err != nil && ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	return answer, err
}
