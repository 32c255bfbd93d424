package forward

import (
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
)

// refusingPort returns a port of 127.0.0.1 that refuses connections. It is the near end of an open connection, so no other
// program is given it during the test.
func refusingPort(t *testing.T) string {
	t.Helper()

	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	t.Cleanup(func() { must(t, listener.Close()) })

	// Without a local address, other outgoing connections could share the port.
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)}}
	conn, err := dialer.DialContext(t.Context(), "tcp", listener.Addr().String())
	must(t, err)
	t.Cleanup(func() { must(t, conn.Close()) })

	_, port, err := net.SplitHostPort(conn.LocalAddr().String())
	must(t, err)

	return port
}

func TestPostUnreachable(t *testing.T) {
	refused := "127.0.0.1:" + refusingPort(t)
	selfSigned := httptest.NewUnstartedServer(http.NotFoundHandler())
	selfSigned.Config.ErrorLog = log.New(io.Discard, "", 0) // it notes the failed handshake
	selfSigned.StartTLS()
	t.Cleanup(selfSigned.Close)
	notTLS := newRawServer(t, "tcp", "127.0.0.1:0", func(c *rawConn) { c.send("HTTP/1.1 400 Bad\r\n\r\n") })
	cases := map[string]struct{ url, names string }{
		"refused":            {"http://" + refused + "/", refused},
		"no such host":       {"http://service.invalid/", "service.invalid"},
		"no such socket":     {"unix:" + filepath.Join(t.TempDir(), "no.sock") + ":/", "no.sock"},
		"unknown authority":  {selfSigned.URL, "certificate"},
		"no TLS on the port": {strings.Replace(notTLS.url(), "http:", "https:", 1), "handshake"},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			result := newTestClient(t, c.url).Post(t.Context(), &Request{IdempotencyKey: "k"})
			checkOutcome(t, result, Unreachable)
			if result.Err == nil || !strings.Contains(result.Err.Error(), c.names) {
				t.Errorf("error = %v, want it to name %s", result.Err, c.names)
			}
		})
	}
}

func TestPostUnixSocket(t *testing.T) {
	path := filepath.Join(t.TempDir(), "s.sock")
	server := newRawServer(t, "unix", path, answerAll)
	client := newTestClient(t, "unix:"+path+":/in/{queue}?a=1")
	for range 2 {
		checkOutcome(t, client.Post(t.Context(), &Request{Body: []byte("x")}), Done)
	}
	server.wantSeen(t, 1, 2)
	if r := server.requests[0]; r.Host != "localhost" || r.RequestURI != "/in/orders?a=1" || r.Method != "POST" {
		t.Errorf("request = %s %s for %s", r.Method, r.RequestURI, r.Host)
	}
}

func TestPostLocalhostEitherFamily(t *testing.T) {
	// The client tries 127.0.0.1 first, so no other program may listen there on the port of ::1.
	ports := map[string]string{"127.0.0.1": "0", "::1": refusingPort(t)}

	for host, wanted := range ports {
		probe, err := net.Listen("tcp", net.JoinHostPort(host, "0"))
		if err != nil {
			t.Logf("no %s on this system", host)
			continue
		}
		_ = probe.Close()

		address := net.JoinHostPort(host, wanted)
		server := newRawServer(t, "tcp", address, func(c *rawConn) { c.request(); c.send(answerOK) })
		_, port, _ := net.SplitHostPort(server.listener.Addr().String())
		client := newTestClient(t, "http://localhost:"+port+"/")
		checkOutcome(t, client.Post(t.Context(), &Request{}), Done)
		must(t, client.Probe(t.Context()))
	}
}
