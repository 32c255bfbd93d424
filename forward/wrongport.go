package forward

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"syscall"
)

// otherProtocols matches how servers begin that cannot have passed a request to a handler: RabbitMQ, Redis, SSH, mail and FTP, MySQL,
// and HTTP/2 without TLS, as for gRPC.
var otherProtocols = regexp.MustCompile(`(?s)^(AMQP\x00|-(ERR|NOAUTH|DENIED) |SSH-\d|220[ -]|.\x00\x00\x00\x0a\d|\x00\x00.\x04\x00{5})`)

const correctPort = "correct the port in FORWARD_URL"

var (
	errOtherProtocol   = &redactedError{"the port speaks another protocol, not HTTP: " + correctPort, ErrNotHTTP}
	errUnknownProtocol = &redactedError{"the answer is not HTTP: " + correctPort, ErrNotHTTP}
	// errNoAnswers is no proof of a wrong port: a service that crashes on every request looks the same.
	errNoAnswers = &redactedError{
		"the port closes every connection without an answer: look at the service's log, use fastcgi:// if it is php-fpm's, or " + correctPort,
		ErrNotHTTP,
	}
)

// lacksHTTP reports whether a request ended without even the start of an HTTP answer, other than by a timeout.
func lacksHTTP(err error) bool {
	return errors.Is(err, ErrNotHTTP) || errors.Is(err, io.ErrUnexpectedEOF) ||
		errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
}

// noteHTTP records that the port has answered in HTTP. From then on, a broken answer may follow work that was done.
func (c *Client) noteHTTP() {
	if !c.spokeHTTP.Load() {
		c.spokeHTTP.Store(true)
	}
}

// checkProtocol asks the port of an http:// URL that has never answered in HTTP. proven says that the port speaks TLS or another
// protocol, so that no request can have reached a service. Probe then fails until that has changed.
func (c *Client) checkProtocol(ctx context.Context) (proven bool, err error) {
	if c.target.url.Scheme != "http" || c.spokeHTTP.Load() {
		return false, nil
	}
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	switch answer, reached := c.firstBytes(ctx, "PROBE"); {
	case !reached:
		return false, nil
	case otherProtocols.Match(answer):
		proven, err = true, errOtherProtocol
	case bytes.HasPrefix(answer, []byte("HTTP/")):
		c.noteHTTP()
	case len(answer) > 0:
	case c.speaksTLS(ctx): // Node closes the connection without an alert
		proven, err = true, c.tlsPortError()
	default:
		err = errNoAnswers
	}
	if proven && c.sharesPortWithHTTP(ctx) {
		c.noteHTTP()
		proven, err = false, nil
	}
	c.wrongPort.Store(proven)
	return proven, err
}

// sharesPortWithHTTP finds a server that passes the known methods to HTTP, and all else to gRPC or TLS, as cmux does.
func (c *Client) sharesPortWithHTTP(ctx context.Context) bool {
	answer, _ := c.firstBytes(ctx, http.MethodGet)
	return bytes.HasPrefix(answer, []byte("HTTP/"))
}

// firstBytes returns the start of the answer to a request without Host, at which Redis would hang up. Only HTTP/1.0 allows that.
// reached is false if the port neither answered nor closed the connection.
func (c *Client) firstBytes(ctx context.Context, method string) (answer []byte, reached bool) {
	socket, err := c.target.dial(ctx)
	if err != nil {
		return nil, false
	}
	defer func() { _ = socket.Close() }()
	defer context.AfterFunc(ctx, func() { _ = socket.SetDeadline(longAgo) })()
	_, _ = fmt.Fprintf(socket, "%s %s HTTP/1.0\r\n\r\n", method, MissingPath)
	answer = make([]byte, 64)
	n, err := socket.Read(answer)
	return answer[:n], !errors.Is(err, os.ErrDeadlineExceeded)
}

// wrongPortError returns an error if the failure of a request is explained by a port that does not speak plain HTTP.
func (c *Client) wrongPortError(ctx context.Context, failure error) error {
	if !lacksHTTP(failure) {
		return nil
	}
	if proven, err := c.checkProtocol(ctx); proven {
		return err
	}
	return nil
}
