package forward

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"
)

func benchClient(tb testing.TB) *Client {
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { _, _ = io.Copy(io.Discard, r.Body) }))
	tb.Cleanup(server.Close)
	client, err := New(Config{URL: server.URL, Timeout: time.Minute, Concurrency: 1, OnUnknown: UnknownRetry}, "orders")
	must(tb, err)
	tb.Cleanup(client.Close)
	return client
}

func benchRequest(size int) *Request {
	return &Request{
		IdempotencyKey: "f3f2a2a0-1a44-4b3c-9d2e-000000000001", Attempt: 1, RoutingKey: "orders", MessageID: "f3f2a2a0-1a44-4b3c-9d2e-000000000001",
		ContentType: "application/json", Body: make([]byte, size), Permit: func() error { return nil },
	}
}

// BenchmarkPost is one request after another; the service's part is in it.
func BenchmarkPost(b *testing.B) {
	for _, size := range []int{1 << 10, 64 << 10} {
		b.Run(fmt.Sprint(size), func(b *testing.B) {
			client, request := benchClient(b), benchRequest(size)
			b.ReportAllocs()
			for b.Loop() {
				if result := client.Post(b.Context(), request); result.Outcome != Done {
					b.Fatal(result.Err)
				}
			}
		})
	}
}

// BenchmarkHead is the writing of a request line and headers.
func BenchmarkHead(b *testing.B) {
	client, request := benchClient(b), benchRequest(0)
	var buffer []byte
	b.ReportAllocs()
	for b.Loop() {
		buffer, _ = client.appendHead(buffer[:0], "/", request, time.Time{})
	}
}

// The plainest request costs next to nothing in allocations.
func TestPostAllocations(t *testing.T) {
	client, request := benchClient(t), benchRequest(1<<10)
	client.dial = func(context.Context) (*conn, error) {
		c := &echoConn{}
		return newConn(c, c), nil
	}
	client.pool.keepsAlive = true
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
type echoConn struct{ net.Conn }

func (c *echoConn) Write(p []byte) (int, error) { return len(p), nil }
func (c *echoConn) SetDeadline(time.Time) error { return nil }
func (c *echoConn) Close() error                { return nil }
func (c *echoConn) Read(p []byte) (int, error) {
	return copy(p, "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n"), nil
}
