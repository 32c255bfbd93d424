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
	"regexp"
)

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
	answer, _ := io.ReadAll(io.LimitReader(socket, maxTLSRefusal))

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
