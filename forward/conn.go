package forward

import (
	"bufio"
	"context"
	"errors"
	"net"
	"os"
	"syscall"
	"time"
)

var (
	errStale      = errors.New("connection closed by the service")
	errHeaderSize = errors.New("status line and headers of the answer are longer than 1 MiB")

	// longAgo is a deadline that has passed. Setting it wakes blocked reads or writes.
	longAgo = time.Unix(1, 0)
)

// conn is a connection to the service that carries one request at a time. Only interrupt may be called by other goroutines.
type conn struct {
	net.Conn
	socket    net.Conn
	secure    bool // Conn is TLS over socket
	peek      func() socketState
	reader    *bufio.Reader
	readLimit int  // bytes that may still be read
	used      bool // a request was written
	timedOut  bool // in the last read; the HTTP parser may report a malformed answer instead

	header  []byte // copy of the latest header, to parse it again if net/http refuses it
	copying bool   // Read appends to header

	idleSince   time.Time     // when the connection was last pooled
	activeAtPut time.Duration // pool.active at that time

	interrupt func()          // fails current and future reads and writes
	watched   <-chan struct{} // Done of the context that calls interrupt
	unwatch   func() bool     // false if that context has already ended
}

// newConn wraps stream, which is either socket itself or TLS over it.
func newConn(stream, socket net.Conn) *conn {
	c := &conn{Conn: stream, socket: socket, secure: stream != socket, peek: newPeek(socket)}
	c.reader = bufio.NewReader(c)
	c.interrupt = func() { _ = c.SetDeadline(longAgo) }
	c.unwatch = func() bool { return true }
	return c
}

// isStale reports whether the service closed the connection or sent unsolicited data. A service may close an idle connection at any
// time, and a request written afterwards has an unknown outcome. Checking right before the first byte keeps that window small.
// On a new TLS connection, pending data may be session tickets (RFC 8446, 4.6.1).
// Unsolicited data would otherwise be read as the answer to the next request.
func (c *conn) isStale() bool {
	state := c.peek()
	return state == socketClosed || (state == socketHasData && (!c.secure || c.used))
}

// hasUnread reports whether data is buffered above the socket, where peek cannot see it. It overwrites the read deadline.
func (c *conn) hasUnread() bool {
	if buffered := c.reader.Buffered() > 0; buffered || !c.secure {
		return buffered
	}
	_ = c.SetReadDeadline(longAgo) // TLS still returns what it has buffered
	var one [1]byte
	n, err := c.Conn.Read(one[:])
	return n > 0 || !errors.Is(err, os.ErrDeadlineExceeded)
}

// watch interrupts the connection when ctx ends. The watch outlasts the request, because most requests share one context.
// If the previously watched context has ended, watch closes the connection and returns false.
func (c *conn) watch(ctx context.Context) bool {
	if c.watched == ctx.Done() {
		return true
	}
	if !c.unwatch() {
		c.abort()
		return false
	}
	c.watched, c.unwatch = ctx.Done(), context.AfterFunc(ctx, c.interrupt)
	return true
}

// Read reads within readLimit.
func (c *conn) Read(p []byte) (int, error) {
	if c.readLimit <= 0 {
		return 0, errHeaderSize
	}
	n, err := c.Conn.Read(p[:min(len(p), c.readLimit)])
	c.readLimit -= n
	if c.copying {
		c.header = append(c.header, p[:n]...)
	}
	c.timedOut = errors.Is(err, os.ErrDeadlineExceeded)
	return n, err
}

// Close closes the connection gracefully.
func (c *conn) Close() error {
	c.unwatch()
	return c.Conn.Close()
}

// abort closes the socket without the TLS close alert, which blocks for up to five seconds if the service does not read.
func (c *conn) abort() {
	c.unwatch()
	_ = c.socket.Close()
}

type socketState uint8

const (
	socketIdle socketState = iota // open, with nothing to read
	socketHasData
	socketClosed // closed or reset
)

// newPeek returns a function that reports the state of a socket without allocating. A connection without a file descriptor always
// counts as idle.
func newPeek(socket net.Conn) func() socketState {
	var raw syscall.RawConn
	if s, ok := socket.(syscall.Conn); ok {
		raw, _ = s.SyscallConn()
	}
	state := socketIdle
	inspect := func(fd uintptr) { state = peekSocket(fd) }
	return func() socketState {
		if raw != nil && raw.Control(inspect) != nil {
			return socketClosed
		}
		return state
	}
}
