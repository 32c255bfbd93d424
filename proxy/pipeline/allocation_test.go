package pipeline

import (
	"context"
	"net"
	"net/http"
	"strconv"
	"testing"
	"time"

	"rabbitonce/forward"
	"rabbitonce/proxy/broker/session"
)

// The life of a message from its arrival to its settlement, with the store in memory and a service that answers at once,
// allocates no more than this.
func TestMessageAllocations(t *testing.T) {
	b := newBench(t, http.NotFoundHandler(), "FORWARD_CONCURRENCY=1")
	cfg := b.queue.cfg.Forward
	cfg.Dial = func(context.Context, string, string) (net.Conn, error) { return &echoConn{}, nil }
	service, err := forward.New(cfg, b.queue.cfg.Name)
	if err != nil {
		t.Fatal(err)
	}
	b.queue.service.client.Close()
	b.queue.service.client = service
	id := 0
	work := func() {
		id++
		b.deliver(uint64(id), strconv.Itoa(id), `{"amount":42}`)
		if s := <-b.session.Settled; s.Action != session.Ack {
			t.Fatal("not acknowledged")
		}
	}
	for start := time.Now(); time.Since(start) < 200*time.Millisecond; { // until it is known that the service keeps connections
		work()
	}
	got := testing.AllocsPerRun(1000, work)
	const most = 48 // 37, and what the race detector adds
	if got > most {
		t.Errorf("%v allocations a message, at most %d are allowed", got, most)
	}
}

// echoConn is a service that answers each request at once.
type echoConn struct{ answer []byte }

func (c *echoConn) Write(p []byte) (int, error) {
	c.answer = append(c.answer, "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n"...)
	return len(p), nil
}

func (c *echoConn) Read(p []byte) (int, error) {
	n := copy(p, c.answer)
	c.answer = c.answer[:copy(c.answer, c.answer[n:])]
	return n, nil
}

func (c *echoConn) Close() error                     { return nil }
func (c *echoConn) LocalAddr() net.Addr              { return &net.TCPAddr{} }
func (c *echoConn) RemoteAddr() net.Addr             { return &net.TCPAddr{} }
func (c *echoConn) SetDeadline(time.Time) error      { return nil }
func (c *echoConn) SetReadDeadline(time.Time) error  { return nil }
func (c *echoConn) SetWriteDeadline(time.Time) error { return nil }
