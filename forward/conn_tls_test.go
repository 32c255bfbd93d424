package forward

import (
	"bufio"
	"context"
	"crypto/tls"
	"encoding/pem"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// Session tickets that follow the handshake must not pass for unasked bytes, and
// the connection is used again.
func TestPostTLS(t *testing.T) {
	remotes := map[string]int{}
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		remotes[r.RemoteAddr]++
	}))
	// Asking for a certificate makes Go's server send tickets after the client's
	// last handshake message, as OpenSSL always does.
	server.TLS = &tls.Config{ClientAuth: tls.RequestClientCert}
	server.StartTLS()
	t.Cleanup(server.Close)
	client := newTestClient(t, server.URL)
	conn := dialTrusting(t, client, server)
	waitForState(t, conn, socketHasData)
	client.dial = dialReturning(conn)
	for range 3 {
		checkOutcome(t, client.Post(t.Context(), &Request{IdempotencyKey: "k"}), Done)
	}
	if len(remotes) != 1 {
		t.Errorf("service saw %v, want one connection", remotes)
	}
}

// What follows an answer is not taken for the next one, also when it was decrypted along with it: the connection is left, and the
// next request has its own answer.
func TestTLSAnswerToNothing(t *testing.T) {
	certificate := httptest.NewTLSServer(http.NotFoundHandler())
	defer certificate.Close()
	const stray = "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n"
	for name, records := range map[string][]string{
		"in one record":    {answerOK + stray},
		"in two records":   {answerOK, stray},
		"in three records": {answerOK, stray, stray},
	} {
		t.Run(name, func(t *testing.T) {
			server := newRawServer(t, "tcp", "127.0.0.1:0", func(c *rawConn) {
				held := &heldConn{Conn: c.Conn}
				over := tls.Server(held, &tls.Config{Certificates: certificate.TLS.Certificates})
				in := bufio.NewReader(over)
				for i := 0; ; i++ {
					request, err := http.ReadRequest(in)
					if err != nil {
						return
					}
					if request.Header.Get("Idempotency-Key") == "second" {
						_, _ = io.WriteString(over, "HTTP/1.1 400 Bad Request\r\nContent-Length: 0\r\n\r\n")
						continue
					}
					held.hold() // so that all records arrive at once
					for _, record := range records {
						_, _ = io.WriteString(over, record)
					}
					held.release()
				}
			})
			client := newTestClient(t, server.url())
			client.dial = dialUnverified(client)
			checkOutcome(t, client.Post(t.Context(), &Request{IdempotencyKey: "first"}), Done)
			second := client.Post(t.Context(), &Request{IdempotencyKey: "second"})
			if second.Status != http.StatusBadRequest {
				t.Errorf("the second request was answered by %d, %v", second.Status, second.Err)
			}
		})
	}
}

func dialUnverified(client *Client) func(context.Context) (*conn, error) {
	return func(ctx context.Context) (*conn, error) {
		socket, err := client.target.dial(ctx)
		if err != nil {
			return nil, err
		}
		over := tls.Client(socket, &tls.Config{InsecureSkipVerify: true}) // no secret here
		return newConn(over, socket), over.HandshakeContext(ctx)
	}
}

// heldConn gathers what is written while it is held.
type heldConn struct {
	net.Conn
	holds bool
	held  []byte
}

func (h *heldConn) hold() { h.holds = true }

func (h *heldConn) release() {
	h.holds = false
	_, _ = h.Conn.Write(h.held)
	h.held = nil
}

func (h *heldConn) Write(p []byte) (int, error) {
	if h.holds {
		h.held = append(h.held, p...)
		return len(p), nil
	}
	return h.Conn.Write(p)
}

// A service that takes no more of a large body and says nothing costs the time of the request and no more.
func TestTLSGivesUpInTime(t *testing.T) {
	certificate := httptest.NewTLSServer(http.NotFoundHandler())
	defer certificate.Close()
	synctest.Test(t, func(t *testing.T) {
		ours, theirs := net.Pipe()
		go tls.Server(theirs, &tls.Config{Certificates: certificate.TLS.Certificates, SessionTicketsDisabled: true}).Handshake()
		client := newTestClient(t, "http://localhost/")
		client.dial = func(ctx context.Context) (*conn, error) {
			over := tls.Client(ours, &tls.Config{InsecureSkipVerify: true})
			return newConn(over, ours), over.HandshakeContext(ctx)
		}
		began := time.Now()
		result := client.Post(t.Context(), &Request{Body: make([]byte, 1<<20), Timeout: 300 * time.Millisecond})
		checkOutcome(t, result, Unknown)
		if took := time.Since(began); took != 300*time.Millisecond || !errors.Is(result.Err, ErrTimeout) {
			t.Errorf("%v after %v", result.Err, took)
		}
	})
}

// Bytes that wait under TLS are tickets on a fresh connection, and a reason not to
// trust one that was used before.
func TestTLSWaitingBytes(t *testing.T) {
	server := httptest.NewUnstartedServer(http.NotFoundHandler())
	server.TLS = &tls.Config{ClientAuth: tls.RequestClientCert}
	server.StartTLS()
	t.Cleanup(server.Close)
	client := newTestClient(t, server.URL)
	for name, reused := range map[string]bool{"fresh": false, "used before": true} {
		conn := dialTrusting(t, client, server)
		waitForState(t, conn, socketHasData)
		conn.used = reused
		if conn.isStale() != reused {
			t.Errorf("%s: stale is %v", name, !reused)
		}
		_ = conn.Close()
	}
}

// dialTrusting connects and accepts the test server's certificate. With a session
// cache the client asks for tickets.
func dialTrusting(t *testing.T, client *Client, server *httptest.Server) *conn {
	t.Helper()
	socket, err := client.target.dial(t.Context())
	must(t, err)
	over := tls.Client(socket, &tls.Config{
		RootCAs:            server.Client().Transport.(*http.Transport).TLSClientConfig.RootCAs,
		ServerName:         "example.com",
		ClientSessionCache: tls.NewLRUClientSessionCache(1),
	})
	must(t, over.HandshakeContext(t.Context()))
	return newConn(over, socket)
}

// The CA is read for each connection: a service behind a new one is reached without a restart.
func TestCAFile(t *testing.T) {
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "ok") }))
	t.Cleanup(server.Close)
	ca := filepath.Join(t.TempDir(), "ca.pem")
	write := func(der []byte) {
		must(t, os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), 0o600))
	}
	write(server.Certificate().Raw)
	client := newClient(t, Config{URL: strings.Replace(server.URL, "127.0.0.1", "localhost", 1), CAFile: ca, Headers: ""})
	client.target.url.Host = strings.Replace(client.target.url.Host, "localhost", "example.com", 1) // the name in the certificate
	checkOutcome(t, client.Post(t.Context(), &Request{}), Done)
	must(t, os.WriteFile(ca, nil, 0o600))
	client.pool.reset()
	result := client.Post(t.Context(), &Request{})
	if result.Outcome != Unreachable || !strings.Contains(result.Err.Error(), "FORWARD_TLS_CA_FILE") {
		t.Errorf("with an empty file: %+v", result)
	}
	write(server.Certificate().Raw)
	checkOutcome(t, client.Post(t.Context(), &Request{}), Done)

	untrusting := newClient(t, Config{URL: server.URL})
	if result := untrusting.Post(t.Context(), &Request{}); result.Outcome != Unreachable || !strings.Contains(result.Err.Error(), "certificate") {
		t.Errorf("without a CA: %+v", result)
	}
}
