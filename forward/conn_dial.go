package forward

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"strconv"
	"strings"
	"time"
)

const (
	// dialTimeout is short because the service runs nearby: a slower connect means a wrong address.
	dialTimeout      = 3 * time.Second
	handshakeTimeout = 5 * time.Second
)

var defaultPorts = map[string]string{
	"http":        "80",
	"https":       "443",
	fastCGIScheme: "9000",
}

// configureDialing sets how the target opens connections, and its transport for probes and lookups.
func (t *target) configureDialing(cfg *Config) {
	t.caFile = cfg.CAFile
	t.certificate = cfg.certificateFor(t)
	t.dialAddress = cfg.Dial
	if t.dialAddress == nil {
		dialer := &net.Dialer{Timeout: dialTimeout}
		t.dialAddress = dialer.DialContext
	}

	// Only a lookup depends on the answer's body, which it searches for FORWARD_FAIL_TEXT or FORWARD_LOOKUP_TEXT.
	needBody := t.variable == lookupVariable && (cfg.FailText != "" || cfg.Searches())

	if t.php != nil {
		if needBody {
			t.php.transport.MaxBody = maxSearchAnswer + 1 // the extra byte shows that an answer was cut
		}
		t.transport = t.php.transport
		return
	}

	t.transport = oneShot{target: t, needBody: needBody}
}

// openConn opens a connection, with TLS for an https URL.
func (t *target) openConn(ctx context.Context) (*conn, error) {
	if t.url.Scheme == "https" {
		return t.dialTLS(ctx)
	}

	socket, err := t.dial(ctx)
	if err != nil {
		return nil, err
	}
	return newConn(socket, socket), nil
}

// dial connects to the first address that accepts. If none does, the error wraps the failure of each.
func (t *target) dial(ctx context.Context) (net.Conn, error) {
	var failures error
	for _, address := range t.addresses {
		conn, err := t.dialAddress(ctx, t.network, address)
		if err == nil {
			return conn, nil
		}

		if failures == nil {
			failures = err
		} else {
			failures = fmt.Errorf("%w; %w", failures, err)
		}
	}
	return nil, failures
}

// dialTLS connects and completes the TLS handshake. It reads the certificate files anew for each connection.
func (t *target) dialTLS(ctx context.Context) (*conn, error) {
	offer, err := t.certificate.Load()
	if err != nil {
		return nil, err
	}
	roots, err := readCAFile(t.caFile)
	if err != nil {
		return nil, err
	}

	socket, err := t.dial(ctx)
	if err != nil {
		return nil, err
	}

	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()

	conn := tls.Client(socket, &tls.Config{
		ServerName: t.url.Hostname(),
		RootCAs:    roots,
		NextProtos: []string{"http/1.1"},
		MinVersion: tls.VersionTLS12,

		GetClientCertificate: offer.Present,
	})
	if err := conn.HandshakeContext(ctx); err != nil {
		_ = socket.Close()
		return nil, fmt.Errorf("handshake with %s: %w", socket.RemoteAddr(), t.explainAuthority(offer.Explain(err)))
	}

	return newConn(offer.Watch(conn), socket), nil
}

// explainAuthority adds the remedy to the error for a certificate that FORWARD_TLS_CA_FILE does not cover.
func (t *target) explainAuthority(err error) error {
	_, isUnknown := errors.AsType[x509.UnknownAuthorityError](err)
	if !isUnknown || t.caFile == "" {
		return err
	}

	return fmt.Errorf("%w: FORWARD_TLS_CA_FILE replaces the system's authorities for %s: "+
		"append that server's authority to the file, or the system's bundle if it is a public one", err, t.variable)
}

// readCAFile reads FORWARD_TLS_CA_FILE. Without a file it returns nil, which selects the system's certificates.
func readCAFile(file string) (*x509.CertPool, error) {
	if file == "" {
		return nil, nil
	}

	pem, err := os.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("FORWARD_TLS_CA_FILE: read file: %w", err)
	}

	roots := x509.NewCertPool()
	found := roots.AppendCertsFromPEM(bytes.TrimPrefix(pem, []byte("\ufeff")))
	if !found {
		return nil, fmt.Errorf("FORWARD_TLS_CA_FILE: %s contains no PEM certificate", file)
	}
	return roots, nil
}

// tcpAddresses returns the addresses to try. "localhost" needs no resolver (RFC 6761, 6.3), and a service may listen on
// IPv4 or IPv6. IPv4 is tried first.
func tcpAddresses(u *url.URL) ([]string, error) {
	port := u.Port()
	if port == "" {
		port = defaultPorts[u.Scheme]
	}
	if number, err := strconv.ParseUint(port, 10, 16); err != nil || number == 0 {
		return nil, errURLPort
	}

	host := u.Hostname()
	if strings.EqualFold(host, "localhost") {
		return []string{net.JoinHostPort("127.0.0.1", port), net.JoinHostPort("::1", port)}, nil
	}
	return []string{net.JoinHostPort(host, port)}, nil
}
