package admin

import (
	"bufio"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"sync"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/must"
)

func TestAFloodOfIdleConnectionsLosesItsOldest(t *testing.T) {
	const surplus = 20

	for name, tt := range map[string]struct {
		sent  string
		state http.ConnState // in which the connection stays
	}{
		"silent":          {"", http.StateNew},
		"half a request":  {"GET / HTTP/1.1\r\n", http.StateNew},
		"after an answer": {"GET / HTTP/1.1\r\nHost: a\r\n\r\n", http.StateIdle},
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
			awaitState := watchStates(t, server)

			listener, err := net.Listen("tcp", "127.0.0.1:0")
			must.Succeed(t, err)
			defer startServer(server, listener)(0)

			hook := send(t, listener, "GET /drain HTTP/1.1\r\nHost: a\r\n\r\n")
			<-hookWaits

			var flood []net.Conn
			for range maxIdle + surplus {
				conn := send(t, listener, tt.sent)
				if tt.state == http.StateIdle {
					wantOK(t, conn)
				}
				awaitState(conn, tt.state) // or the server may note later connections first
				flood = append(flood, conn)
			}

			for _, conn := range flood[:surplus] {
				_, err := io.ReadAll(conn)
				must.Equal(t, "an old connection stays open", false, os.IsTimeout(err))
			}

			wantOK(t, send(t, listener, "GET /healthz HTTP/1.1\r\nHost: a\r\n\r\n"))
			close(release)
			wantOK(t, hook)
		})
	}
}

// watchStates returns a function that waits until the server has noted a state of a client's connection.
func watchStates(t *testing.T, server *http.Server) (awaitState func(client net.Conn, state http.ConnState)) {
	t.Helper()
	var states sync.Map // by the client's address

	noteState := server.ConnState
	server.ConnState = func(conn net.Conn, state http.ConnState) {
		noteState(conn, state)
		states.Store(conn.RemoteAddr().String(), state)
	}

	return func(client net.Conn, state http.ConnState) {
		t.Helper()
		deadline := time.Now().Add(time.Minute)
		for {
			noted, _ := states.Load(client.LocalAddr().String())
			if noted == state {
				return
			}
			if time.Now().After(deadline) {
				t.Fatalf("the connection's state is %v, want %v", noted, state)
			}
			time.Sleep(time.Millisecond)
		}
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
