package admin

import (
	"net"
	"net/http"
	"slices"
	"sync"
)

// The most idle connections of one address. Each costs about 14 KB.
const (
	maxIdle = 256
	// maxIdlePublishers leaves room for a service that keeps a connection for each of its workers.
	maxIdlePublishers = 1024
)

// idleLimit bounds the connections of a server that have no complete request, by closing the one that has been idle for
// longest. Refusing new connections instead would keep the probes out.
type idleLimit struct {
	limit int

	mu   sync.Mutex
	idle []net.Conn // longest first
}

// noteState is an [http.Server.ConnState].
func (l *idleLimit) noteState(conn net.Conn, state http.ConnState) {
	l.mu.Lock()
	defer l.mu.Unlock()

	l.idle = slices.DeleteFunc(l.idle, func(other net.Conn) bool { return other == conn })
	if state == http.StateNew || state == http.StateIdle {
		l.idle = append(l.idle, conn)
	}

	if len(l.idle) > l.limit {
		_ = l.idle[0].Close()
		l.idle = slices.Delete(l.idle, 0, 1)
	}
}
