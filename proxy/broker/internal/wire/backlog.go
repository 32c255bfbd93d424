package wire

import (
	"net"
	"sync"
	"time"
)

// maxBacklog bounds the memory of messages that were read ahead. One message may exceed it.
const maxBacklog = 1 << 20

// Backlog pauses the reading of a socket while too many bytes wait to be taken. RabbitMQ has no prefetch by bytes, and the AMQP
// library buffers whatever arrives.
type Backlog struct {
	changed *sync.Cond
	bytes   int
	closed  bool
}

// NewBacklog returns an empty Backlog.
func NewBacklog() *Backlog { return &Backlog{changed: sync.NewCond(new(sync.Mutex))} }

// Add counts bytes that arrived, or if negative were taken. It reports false after Close.
func (b *Backlog) Add(bytes int) bool {
	b.changed.L.Lock()
	defer b.changed.L.Unlock()
	b.bytes += bytes
	b.changed.Broadcast()
	return !b.closed
}

// Close ends every pause.
func (b *Backlog) Close() {
	b.changed.L.Lock()
	defer b.changed.L.Unlock()
	b.closed = true
	b.changed.Broadcast()
}

func (b *Backlog) awaitRoom() (waited bool) {
	b.changed.L.Lock()
	defer b.changed.L.Unlock()
	for ; b.bytes > maxBacklog && !b.closed; waited = true {
		b.changed.Wait()
	}
	return waited
}

// Pace returns a connection that obeys the backlog.
func (b *Backlog) Pace(conn net.Conn) net.Conn { return pacedConn{conn, b} }

type pacedConn struct {
	net.Conn
	backlog *Backlog
}

func (c pacedConn) Read(p []byte) (int, error) {
	if c.backlog.awaitRoom() {
		_ = c.SetReadDeadline(time.Now().Add(SilenceLimit(Heartbeat))) // the pause was not the broker's silence
	}
	return c.Conn.Read(p)
}
