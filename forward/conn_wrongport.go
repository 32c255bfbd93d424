package forward

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"regexp"
	"syscall"
)

// otherProtocols matches the first bytes from servers that cannot have passed a request to a handler.
var otherProtocols = regexp.MustCompile(`(?s)^(` +
	`AMQP\x00|` + // RabbitMQ
	`-(ERR|NOAUTH|DENIED) |` + // Redis
	`SSH-\d|` + // SSH
	`220[ -]|` + // mail and FTP
	`.\x00\x00\x00\x0a\d|` + // MySQL
	`\x00\x00.\x04\x00{5}` + // HTTP/2 without TLS, as for gRPC
	`)`)

// maxFirstBytes is how much of an answer is read to recognise its protocol.
const maxFirstBytes = 64

const correctPort = "correct the port in FORWARD_URL"

var (
	errOtherProtocol   = notHTTPError("the port speaks another protocol, not HTTP: " + correctPort)
	errUnknownProtocol = notHTTPError("the answer is not HTTP: " + correctPort)
	// errNoAnswers is no proof of a wrong port: a service that crashes on every request looks the same.
	errNoAnswers = notHTTPError("the port closes every connection without an answer: " +
		"look at the service's log, use fastcgi:// if it is php-fpm's, or " + correctPort + ". " +
		"If it is a load balancer whose service is down, set FORWARD_HEALTH_PATH to hold the queue meanwhile")
)

// notHTTPError returns an error that has exactly this text and wraps ErrNotHTTP.
func notHTTPError(text string) error {
	return &redactedError{text: text, err: ErrNotHTTP}
}

// detectWrongPort probes the port if the result of a POST suggests that it does not speak plain HTTP. An error proves
// that the request reached no service. If the result has an HTTP status, the client remembers that the port is right.
func (c *Client) detectWrongPort(ctx context.Context, result *Result, gotTLSRefusal bool) error {
	if gotTLSRefusal || errors.Is(result.Err, errTLSAlert) {
		if err := c.checkPlainHTTP(ctx); err != nil {
			return err
		}
	}

	if result.Status != 0 {
		c.rememberHTTP()
		return nil
	}

	if errors.Is(result.Err, errStale) { // a new connection has ended or spoken before the request was sent
		return c.provenPortError(ctx)
	}

	if result.Outcome == Unknown { // the request was sent, but got no status
		if err := c.refusedCertificateError(ctx, result.Err); err != nil {
			return err
		}
		return c.wrongPortError(ctx, result.Err)
	}
	return nil
}

// recheckWrongPort probes a port that last spoke TLS or another protocol, and returns an error if it still does.
func (c *Client) recheckWrongPort(ctx context.Context) error {
	if c.tlsPort.Load() {
		if err := c.checkPlainHTTP(ctx); err != nil {
			return err
		}
	}

	if c.wrongPort.Load() {
		proven, err := c.checkProtocol(ctx)
		if proven {
			return err
		}
	}
	return nil
}

// lacksHTTP reports whether a request ended without even the start of an HTTP answer, other than by a timeout.
func lacksHTTP(err error) bool {
	return errors.Is(err, ErrNotHTTP) || errors.Is(err, io.ErrUnexpectedEOF) ||
		errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
}

// rememberHTTP records that the port has answered in HTTP. From then on, a broken answer may follow work that was done.
func (c *Client) rememberHTTP() {
	if !c.spokeHTTP.Load() {
		c.spokeHTTP.Store(true)
	}
}

// HasSpokenHTTP reports whether the port has answered a request or a probe in HTTP.
func (c *Client) HasSpokenHTTP() bool { return c.spokeHTTP.Load() }

// checkProtocol probes the port of an http:// URL that has never answered in HTTP. err says what seems wrong with it.
// proven says that the port certainly speaks TLS or another protocol, so that no request can have reached a service.
// The client remembers proven, and Probe fails while it is true.
func (c *Client) checkProtocol(ctx context.Context) (proven bool, err error) {
	if c.target.url.Scheme != "http" || c.spokeHTTP.Load() {
		return false, nil
	}

	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()

	answer, reached := c.fetchFirstBytes(ctx, "PROBE") // an invented method, so that no handler should run
	if !reached {
		return false, nil
	}

	proven, err = c.identifyProtocol(ctx, answer)
	if proven && c.sharesPortWithHTTP(ctx) { // some servers offer HTTP and another protocol on one port
		c.rememberHTTP()
		proven = false
		err = nil
	}

	c.wrongPort.Store(proven)
	return proven, err
}

// identifyProtocol examines the first bytes from a port, and tries a TLS handshake if there were none.
// err says what seems wrong with the port, and proven that it certainly speaks TLS or another protocol.
func (c *Client) identifyProtocol(ctx context.Context, answer []byte) (proven bool, err error) {
	if len(answer) == 0 {
		if c.speaksTLS(ctx) { // Node's TLS server closes the connection without an alert
			return true, c.tlsPortError()
		}
		return false, errNoAnswers
	}

	if otherProtocols.Match(answer) {
		return true, errOtherProtocol
	}
	if bytes.HasPrefix(answer, []byte("HTTP/")) {
		c.rememberHTTP()
	}
	return false, nil
}

// sharesPortWithHTTP reports whether the port answers a GET in HTTP. Servers like cmux pass the known methods to HTTP,
// and everything else to gRPC or TLS.
func (c *Client) sharesPortWithHTTP(ctx context.Context) bool {
	answer, _ := c.fetchFirstBytes(ctx, http.MethodGet)
	return bytes.HasPrefix(answer, []byte("HTTP/"))
}

// fetchFirstBytes sends a minimal request and returns the start of the answer.
// reached is false if the port neither answered nor closed the connection.
func (c *Client) fetchFirstBytes(ctx context.Context, method string) (answer []byte, reached bool) {
	socket, err := c.target.dial(ctx)
	if err != nil {
		return nil, false
	}
	defer func() { _ = socket.Close() }()

	stopWatching := interruptWhenDone(ctx, socket)
	defer stopWatching()

	// Redis hangs up when it sees a Host header, and only HTTP/1.0 allows a request without one.
	_, _ = fmt.Fprintf(socket, "%s %s HTTP/1.0\r\n\r\n", method, MissingPath) // the port may answer despite an error

	answer = make([]byte, maxFirstBytes)
	n, err := socket.Read(answer)
	timedOut := errors.Is(err, os.ErrDeadlineExceeded)
	return answer[:n], !timedOut
}

// wrongPortError returns an error if the failure of a request is explained by a port that does not speak plain HTTP.
func (c *Client) wrongPortError(ctx context.Context, failure error) error {
	if !lacksHTTP(failure) {
		return nil
	}
	return c.provenPortError(ctx)
}

// provenPortError returns an error if the port certainly speaks TLS or another protocol.
func (c *Client) provenPortError(ctx context.Context) error {
	proven, err := c.checkProtocol(ctx)
	if !proven {
		return nil
	}
	return err
}

// maxTLSRefusal is how much of an answer is searched for tlsRefusals.
const maxTLSRefusal = 4 << 10

// tlsRefusals are what Go, nginx, Apache and Tomcat answer, with status 400, to plain HTTP on a TLS port.
var tlsRefusals = regexp.MustCompile(`HTTP request to an HTTPS server|plain HTTP request was sent to HTTPS port|` +
	`speaking plain HTTP to an SSL-enabled|host and port requires TLS`)

// isTLSAlert reports whether data starts with a TLS alert record (RFC 8446, 5.1).
func isTLSAlert(data []byte) bool {
	const (
		alertRecord  = 21
		majorVersion = 3
	)
	return bytes.HasPrefix(data, []byte{alertRecord, majorVersion})
}

// isTLSRefusal reports whether an answer may come from a TLS listener instead of the service.
func isTLSRefusal(status int, body []byte) bool {
	return status == http.StatusBadRequest && tlsRefusals.Match(body[:min(len(body), maxTLSRefusal)])
}

var errTLSAlert = fmt.Errorf("%w, but a TLS alert", ErrNotHTTP)

// checkPlainHTTP returns an error if the port of an http:// URL says that it requires TLS. It sends a request of its
// own: in the answer to a message, such words could be an echo of that message's body.
// The finding is remembered for Probe.
func (c *Client) checkPlainHTTP(ctx context.Context) error {
	if c.target.url.Scheme != "http" {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()

	socket, err := c.target.dial(ctx)
	if err != nil {
		return nil // says nothing about TLS
	}
	defer func() { _ = socket.Close() }()

	stopWatching := interruptWhenDone(ctx, socket)
	defer stopWatching()

	// A TLS server may hang up at any point, so ignore errors and examine whatever has arrived.
	_, _ = fmt.Fprintf(socket, "GET %s HTTP/1.0\r\nHost: %s\r\n\r\n", MissingPath, c.headers.Load().encodedHost)
	answer, _ := io.ReadAll(io.LimitReader(socket, maxTLSRefusal)) //nolint:errcheck // see above

	requiresTLS := isTLSAlert(answer) || tlsRefusals.Match(answer)
	c.tlsPort.Store(requiresTLS)
	if requiresTLS {
		return c.tlsPortError()
	}
	return nil
}

// speaksTLS reports whether the port answers a TLS handshake, even if one side then refuses the other's certificate.
func (c *Client) speaksTLS(ctx context.Context) bool {
	conn, err := c.target.dialTLS(ctx)
	if err == nil {
		_ = conn.Close()
		return true
	}

	_, refusedByClient := errors.AsType[*tls.CertificateVerificationError](err)
	opErr, isOpErr := errors.AsType[*net.OpError](err)
	refusedByServer := isOpErr && opErr.Op == "remote error" // how crypto/tls reports an alert
	return refusedByClient || refusedByServer
}

func (c *Client) tlsPortError() error { return fmt.Errorf("%s: %w", c.target.origin(), ErrTLSPort) }
