package forward

import (
	"context"
	"errors"
	"net"
	"strings"
	"testing"
	"time"
)

func TestPostTimeout(t *testing.T) {
	cases := map[string]func(*rawConn){
		"no answer":      func(c *rawConn) { c.request(); c.untilClosed() },
		"nothing read":   func(c *rawConn) { <-waitForClose(c) },
		"half an answer": func(c *rawConn) { c.request(); c.send("HTTP/1.1 200 OK\r\nCont"); c.untilClosed() },
		"half a body": func(c *rawConn) {
			c.request()
			c.send("HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nab")
			c.untilClosed()
		},
		"body never ends": func(c *rawConn) { c.request(); c.send("HTTP/1.1 200 OK\r\n\r\nab"); c.untilClosed() },
	}
	for name, handle := range cases {
		t.Run(name, func(t *testing.T) {
			server := newRawServer(t, "tcp", "127.0.0.1:0", handle)
			wantTimeout(t, func(timeout time.Duration) Result {
				return newTestClient(t, server.url()).Post(t.Context(), &Request{Timeout: timeout, Body: make([]byte, 8<<20)})
			})
		})
	}
}

// waitForClose is closed when the server closes the connection; nothing is read.
func waitForClose(c *rawConn) <-chan struct{} {
	closed := make(chan struct{})
	raw, err := c.Conn.(*net.TCPConn).SyscallConn()
	if err != nil {
		close(closed)
		return closed
	}
	c.server.wait.Go(func() {
		defer close(closed)
		// The runtime wakes the waiter whenever the socket has news; it never takes
		// any of it, and ends with the connection.
		_ = raw.Read(func(fd uintptr) bool { return peekSocket(fd) == socketClosed })
	})
	return closed
}

func TestPostTimeoutIsBoundedByConfig(t *testing.T) {
	server := newRawServer(t, "tcp", "127.0.0.1:0", func(c *rawConn) { c.request(); c.untilClosed() })
	for _, asked := range []time.Duration{0, -1, time.Hour} {
		wantTimeout(t, func(timeout time.Duration) Result {
			return newTestClient(t, server.url(), func(c *Config) { c.Timeout = timeout }).Post(t.Context(), &Request{Timeout: asked})
		})
	}
}

// wantTimeout wants a request to time out after it was sent, and before the test client's own 20 seconds. On a busy machine
// the time can be over before the first byte, so it tries again with more.
func wantTimeout(t *testing.T, post func(timeout time.Duration) Result) {
	t.Helper()
	for timeout := 50 * time.Millisecond; timeout < 5*time.Second; timeout *= 3 {
		began := time.Now()
		result := post(timeout)
		if result.Outcome == Unreachable {
			continue
		}
		checkOutcome(t, result, Unknown)
		took := time.Since(began)
		if !errors.Is(result.Err, ErrTimeout) || !errors.Is(result.Err, context.DeadlineExceeded) || took < timeout || took >= 20*time.Second {
			t.Errorf("%v after %v, want %v after %v", result.Err, took, ErrTimeout, timeout)
		}
		return
	}
	t.Error("no request was sent")
}

func TestPostContextEnds(t *testing.T) {
	lost := errors.New("lease lost")
	t.Run("before", func(t *testing.T) {
		server := newRawServer(t, "tcp", "127.0.0.1:0", func(c *rawConn) { c.request() })
		ctx, cancel := context.WithCancelCause(t.Context())
		cancel(lost)
		result := newTestClient(t, server.url()).Post(ctx, &Request{})
		checkOutcome(t, result, Unreachable)
		if !errors.Is(result.Err, lost) || !strings.Contains(result.Err.Error(), "before the request was sent") {
			t.Errorf("error = %v", result.Err)
		}
		if connections, _ := server.seen(); connections != 0 {
			t.Errorf("service saw %d connections, want 0", connections)
		}
	})
	t.Run("after", func(t *testing.T) {
		received := make(chan struct{})
		server := newRawServer(t, "tcp", "127.0.0.1:0", func(c *rawConn) {
			c.request()
			close(received)
			c.untilClosed()
		})
		ctx, cancel := context.WithCancelCause(t.Context())
		go func() {
			<-received
			cancel(lost)
		}()
		result := newTestClient(t, server.url()).Post(ctx, &Request{})
		checkOutcome(t, result, Unknown)
		if !errors.Is(result.Err, lost) || !strings.Contains(result.Err.Error(), "after the request was sent") {
			t.Errorf("error = %v", result.Err)
		}
	})
	t.Run("while the body is sent", func(t *testing.T) {
		received := make(chan struct{})
		server := newRawServer(t, "tcp", "127.0.0.1:0", func(c *rawConn) {
			closed := waitForClose(c)
			close(received)
			<-closed
		})
		ctx, cancel := context.WithCancelCause(t.Context())
		go func() {
			<-received
			cancel(lost)
		}()
		result := newTestClient(t, server.url()).Post(ctx, &Request{Body: make([]byte, 12<<20)})
		if result.Outcome != Unknown && result.Outcome != Unreachable {
			t.Errorf("outcome = %s, want unknown or unreachable", result.Outcome)
		}
		if !errors.Is(result.Err, lost) {
			t.Errorf("error = %v, want %v", result.Err, lost)
		}
	})
}
