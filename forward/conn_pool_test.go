package forward

import (
	"fmt"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// No more connections are kept than can be used at once, and none for long.
func TestPoolIsBounded(t *testing.T) {
	p := pool{maxIdle: 2, keepsAlive: true}
	open := map[net.Conn]*closableConn{}
	put := func() *conn {
		c := &closableConn{}
		k := newConn(c, c)
		open[k] = c
		p.put(k)
		return k
	}
	first, second, third := put(), put(), put()
	if !open[third].closed || open[first].closed || open[second].closed {
		t.Error("the third is to be closed, the others kept")
	}
	if p.get() != second {
		t.Error("not the one that was used last")
	}
	p.put(second)
	p.mu.Lock()
	first.idleSince = time.Now().Add(-2 * idleTimeout)
	p.mu.Unlock()
	for deadline := time.Now().Add(10 * idleTimeout); time.Now().Before(deadline) && len(p.idleConns()) > 0; {
		time.Sleep(20 * time.Millisecond)
	}
	if !open[first].closed || !open[second].closed || p.get() != nil {
		t.Error("connections are kept for too long")
	}
	old := put()
	p.mu.Lock()
	old.idleSince = time.Now().Add(-2 * idleTimeout)
	p.mu.Unlock()
	if p.get() != nil || !open[old].closed {
		t.Error("an old connection was given out")
	}
	fourth := put()
	if p.reset(); !open[fourth].closed || p.get() != nil {
		t.Error("reset leaves a connection")
	}
}

// After a loss, an answer on a connection of before does not show that the service keeps others.
func TestPoolQuarantinesAfterReset(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := pool{maxIdle: 2}
		defer p.reset()
		c := &closableConn{}
		k := newConn(c, c)
		wants := func(when string, want *conn) {
			t.Helper()
			if got := p.get(); got != want {
				t.Fatalf("%s: connection %p, want %p", when, got, want)
			}
		}
		for _, when := range []string{"at the start", "after a loss"} {
			p.put(k)
			wants(when, nil)
			time.Sleep(quarantine)
			wants(when+", settled", k)
			p.put(k)
			wants(when+", answered again", k)
			p.reset()
			time.Sleep(time.Millisecond)
		}
	})
}

func (p *pool) idleConns() []*conn {
	p.mu.Lock()
	defer p.mu.Unlock()
	return append([]*conn(nil), p.idle...)
}

// closableConn is a connection that can be closed, and nothing else.
type closableConn struct {
	net.Conn
	closed bool
}

func (c *closableConn) Close() error { c.closed = true; return nil }

// A service that closes right behind each answer, and did not say so, takes no request with it, even when a CPU limit stops it for most of
// the time, between an answer and its end, too.
func TestPostSilentlyClosed(t *testing.T) {
	const period, share = 100 * time.Millisecond, 5 * time.Millisecond
	begun := time.Now()
	getCPU := func() {
		if at := time.Since(begun) % period; at > share {
			time.Sleep(period - at)
		}
	}
	server := newRawServer(t, "tcp", "127.0.0.1:0", func(c *rawConn) {
		c.request()
		getCPU()
		c.send(answerOK)
		time.Sleep(share) // from here on another request is lost
		getCPU()
		time.Sleep(share / 2)
	})
	client := newTestClient(t, server.url())
	client.pool.keepsAlive = false // as at the start
	var posts sync.WaitGroup
	for range client.config.Concurrency {
		posts.Go(func() {
			for start := time.Now(); time.Since(start) < 3*quarantine; {
				checkOutcome(t, client.Post(t.Context(), &Request{}), Done)
			}
		})
	}
	posts.Wait()
}

// The connections of a service that keeps them are used again as soon as that is known.
func TestPostLearnsToKeep(t *testing.T) {
	server := newRawServer(t, "tcp", "127.0.0.1:0", answerAll)
	client := newTestClient(t, server.url(), func(c *Config) { c.Concurrency = 1 })
	client.pool.keepsAlive = false
	checkOutcome(t, client.Post(t.Context(), &Request{}), Done)
	time.Sleep(quarantine)
	for range 100 {
		checkOutcome(t, client.Post(t.Context(), &Request{}), Done)
	}
	server.wantSeen(t, 1, 101)
}

// TestPostKeepsNoConnection: the operator may say so. A service that closes right behind an answer, which said that the
// connection is kept, then takes no request with it.
func TestPostKeepsNoConnection(t *testing.T) {
	for _, header := range []string{"Connection: close", "connection: Close"} {
		t.Run(header, func(t *testing.T) {
			server := newRawServer(t, "tcp", "127.0.0.1:0", answerAll)
			client := newTestClient(t, server.url(), func(c *Config) { c.Headers = header })
			const posts = 20
			for i := range posts {
				checkOutcome(t, client.Post(t.Context(), &Request{IdempotencyKey: fmt.Sprint(i)}), Done)
			}
			server.wantSeen(t, posts, posts)
			server.mu.Lock()
			defer server.mu.Unlock()
			for _, request := range server.requests {
				if got := request.Header["Connection"]; len(got) != 1 || got[0] != "close" {
					t.Fatalf("Connection: %q, want close", got)
				}
			}
		})
	}
}
