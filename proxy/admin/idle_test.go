package admin

import (
	"bufio"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/must"
)

func TestAFloodOfIdleConnectionsLosesItsOldest(t *testing.T) {
	const surplus = 20

	for name, sent := range map[string]string{
		"silent":          "",
		"half a request":  "GET / HTTP/1.1\r\n",
		"after an answer": "GET / HTTP/1.1\r\nHost: a\r\n\r\n",
	} {
		t.Run(name, func(t *testing.T) {
			hookWaits, release := make(chan struct{}), make(chan struct{})
			server := newHTTPServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
				if r.URL.Path == "/drain" {
					close(hookWaits)
					<-release
				}
			}), maxIdle, slog.New(slog.DiscardHandler))
			server.ReadHeaderTimeout, server.ReadTimeout, server.IdleTimeout = 0, 0, 0 // only the limit closes connections

			listener, err := net.Listen("tcp", "127.0.0.1:0")
			must.Succeed(t, err)
			defer startServer(server, listener)(0)

			hook := send(t, listener, "GET /drain HTTP/1.1\r\nHost: a\r\n\r\n")
			<-hookWaits

			var flood []net.Conn
			for range maxIdle + surplus {
				flood = append(flood, send(t, listener, sent))
				if name == "after an answer" {
					wantOK(t, flood[len(flood)-1])
				}
			}

			// The server may note two neighbours in either order.
			for _, conn := range flood[:surplus/2] {
				_, err := io.ReadAll(conn)
				must.Equal(t, "an old connection stays open", false, os.IsTimeout(err))
			}

			wantOK(t, send(t, listener, "GET /healthz HTTP/1.1\r\nHost: a\r\n\r\n"))
			close(release)
			wantOK(t, hook)
		})
	}
}

// send opens a connection and writes text to it.
func send(t *testing.T, listener net.Listener, text string) net.Conn {
	t.Helper()
	conn, err := net.Dial("tcp", listener.Addr().String())
	must.Succeed(t, err)
	t.Cleanup(func() { _ = conn.Close() })

	must.Succeed(t, conn.SetDeadline(time.Now().Add(time.Minute)))
	_, err = fmt.Fprint(conn, text)
	must.Succeed(t, err)
	return conn
}

func wantOK(t *testing.T, conn net.Conn) {
	t.Helper()
	response, err := http.ReadResponse(bufio.NewReader(conn), nil)
	must.Succeed(t, err)
	must.Succeed(t, response.Body.Close())
	must.Equal(t, "status", http.StatusOK, response.StatusCode)
}
