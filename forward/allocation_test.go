package forward

import (
	"context"
	"net"
	"testing"
	"time"
)

// The plainest request costs next to nothing in allocations.
func TestPostAllocations(t *testing.T) {
	for name, answer := range map[string]string{
		"200":  "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n",
		"204":  "HTTP/1.1 204 No Content\r\nServer: nginx\r\nConnection: keep-alive\r\n\r\n",
		"JSON": "HTTP/1.1 200 OK\r\nContent-Length: 38\r\n\r\n" + `{"ok":true,"errors":[],"paid":false}` + "\r\n",
	} {
		t.Run(name, func(t *testing.T) { wantFewAllocations(t, answer) })
	}
}

func wantFewAllocations(t *testing.T, answer string) {
	client := newTestClient(t, "http://127.0.0.1:1")
	request := &Request{
		IdempotencyKey: "f3f2a2a0-1a44-4b3c-9d2e-000000000001", Attempt: 1, RoutingKey: "orders", MessageID: "f3f2a2a0-1a44-4b3c-9d2e-000000000001",
		ContentType: "application/json", Body: make([]byte, 1<<10), Permit: func() error { return nil },
	}
	client.dial = func(context.Context) (*conn, error) {
		c := &echoConn{answer: answer}
		return newConn(c, c), nil
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	got := testing.AllocsPerRun(1000, func() {
		if result := client.Post(ctx, request); result.Outcome != Done {
			t.Fatal(result.Err)
		}
	})
	const most = 5 // 1, and what the race detector adds
	if got > most {
		t.Errorf("%v allocations a request, at most %d are allowed", got, most)
	}
}

// echoConn answers each write at once.
type echoConn struct {
	net.Conn
	answer string
}

func (c *echoConn) Write(p []byte) (int, error) { return len(p), nil }
func (c *echoConn) SetDeadline(time.Time) error { return nil }
func (c *echoConn) Close() error                { return nil }
func (c *echoConn) Read(p []byte) (int, error) {
	return copy(p, c.answer), nil
}
