package wire

import (
	"errors"
	"fmt"
	"net"
	"os"
	"sync"
	"time"
)

// Heartbeat is the interval requested from the broker, which may agree only to a shorter one.
const Heartbeat = 10 * time.Second

// SilenceLimit is how long a broker with this heartbeat interval may be silent. Every half interval it sends a heartbeat, unless it
// has sent anything since the last check, so a healthy broker is silent for up to a whole interval. Two more are for the network
// (https://github.com/rabbitmq/rabbitmq-server/blob/main/deps/rabbit_common/src/rabbit_heartbeat.erl). The broker waits as long for us.
func SilenceLimit(interval time.Duration) time.Duration { return max(3*interval, Heartbeat) }

// HeartbeatConn detects a dead broker. The AMQP library has a deadline too, but cannot close a connection while a write is stalled.
// Such a write can hang for minutes. TCP_USER_TIMEOUT would miss a frozen broker whose kernel still answers. Detection is not made
// faster, because shorter heartbeats load the broker, and a connection that is given up returns all its deliveries.
//
// A missed deadline is followed by a grace period, so that a process that was suspended first reads what has arrived.
type HeartbeatConn struct {
	net.Conn
	address     string // as configured
	watchWrites bool
	OnFirstRead func() // may be nil; after the handshake has begun, only Read touches it

	mu              sync.Mutex
	timeout         time.Duration
	watching        bool      // false during handshake and close, when the deadline of SetDeadline applies
	readBy, writeBy time.Time // the deadlines while watching
}

// NewHeartbeatConn wraps a connection to address. With watchWrites, a stalled write also ends it.
func NewHeartbeatConn(conn net.Conn, address string, timeout time.Duration, watchWrites bool) *HeartbeatConn {
	return &HeartbeatConn{Conn: conn, address: address, timeout: timeout, watchWrites: watchWrites}
}

// graceLocked is also the slack added to a deadline, so that not every read and write has to move it.
func (c *HeartbeatConn) graceLocked() time.Duration { return min(c.timeout/10, time.Second) }

// SetTimeout also applies to a read that is in progress.
func (c *HeartbeatConn) SetTimeout(timeout time.Duration) {
	c.mu.Lock()
	c.timeout, c.readBy, c.writeBy = timeout, time.Time{}, time.Time{}
	c.mu.Unlock()
	c.extendDeadline(&c.readBy, c.Conn.SetReadDeadline)
}

func (c *HeartbeatConn) timeoutError(what string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return fmt.Errorf("%s for %v", what, c.timeout)
}

// RemoteAddr returns the configured address, so that traces show a host name.
func (c *HeartbeatConn) RemoteAddr() net.Addr { return namedAddr(c.address) }

type namedAddr string

func (namedAddr) Network() string  { return "tcp" }
func (a namedAddr) String() string { return string(a) }

// SetDeadline is called by the library with zero after the handshake, which starts the watch, and with a time on close.
func (c *HeartbeatConn) SetDeadline(t time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.watching = t.IsZero()
	c.readBy, c.writeBy = time.Time{}, time.Time{}
	return c.Conn.SetDeadline(t)
}

// SetReadDeadline ignores the deadline that the library sets after each frame.
func (c *HeartbeatConn) SetReadDeadline(time.Time) error { return nil }

// Read implements net.Conn. The library calls it from one goroutine.
func (c *HeartbeatConn) Read(p []byte) (int, error) {
	c.extendDeadline(&c.readBy, c.Conn.SetReadDeadline)
	n, err := c.Conn.Read(p)
	if n == 0 && c.timedOut(err) {
		c.grantGrace(&c.readBy, c.Conn.SetReadDeadline)
		if n, err = c.Conn.Read(p); n == 0 && c.timedOut(err) {
			err = c.timeoutError("no heartbeat and nothing else from the broker")
		}
	}
	if err != nil {
		c.abortWrites()
	}
	if n > 0 && c.OnFirstRead != nil {
		c.OnFirstRead()
		c.OnFirstRead = nil
	}
	return n, err
}

// Write implements net.Conn. The library calls it from one goroutine at a time.
func (c *HeartbeatConn) Write(p []byte) (int, error) {
	if !c.watchWrites {
		return c.Conn.Write(p)
	}
	c.extendDeadline(&c.writeBy, c.Conn.SetWriteDeadline)
	written, granted := 0, false
	for {
		n, err := c.Conn.Write(p[written:])
		written += n
		switch {
		case err == nil || !c.timedOut(err):
			return written, err
		case n > 0:
			c.extendDeadline(&c.writeBy, c.Conn.SetWriteDeadline) // slow, but not stalled
			granted = false
		case granted:
			return written, c.timeoutError("the broker took no data")
		default:
			c.grantGrace(&c.writeBy, c.Conn.SetWriteDeadline)
			granted = true
		}
	}
}

// abortWrites fails writes in progress, because the library waits for them before it closes the connection.
func (c *HeartbeatConn) abortWrites() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.watching = false
	_ = c.Conn.SetWriteDeadline(time.Unix(1, 0))
}

func (c *HeartbeatConn) extendDeadline(by *time.Time, set func(time.Time) error) {
	now := time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.watching && by.Sub(now) < c.timeout {
		*by = now.Add(c.timeout + c.graceLocked())
		_ = set(*by)
	}
}

func (c *HeartbeatConn) grantGrace(by *time.Time, set func(time.Time) error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.watching {
		*by = time.Now().Add(c.graceLocked())
		_ = set(*by)
	}
}

// timedOut reports whether err comes from a deadline of the watch.
func (c *HeartbeatConn) timedOut(err error) bool {
	if !errors.Is(err, os.ErrDeadlineExceeded) {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.watching
}
