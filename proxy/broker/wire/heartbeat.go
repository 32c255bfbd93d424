package wire

import (
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"sync"
	"time"
)

// Heartbeat is the interval requested from the broker, which may agree only to a shorter one.
const Heartbeat = 10 * time.Second

// SilenceLimit returns how long a broker with this heartbeat interval may be silent before it counts as dead.
//
// Every half interval the broker sends a heartbeat, unless it has sent anything since its last check. So a healthy
// broker is silent for up to a whole interval. Two more intervals allow for the network. The broker waits as long for
// its clients (https://github.com/rabbitmq/rabbitmq-server/blob/main/deps/rabbit_common/src/rabbit_heartbeat.erl).
func SilenceLimit(interval time.Duration) time.Duration { return max(3*interval, Heartbeat) }

// HeartbeatConn detects a dead broker. The AMQP library has a deadline too, but cannot close a connection while a write
// is stalled. Such a write can hang for minutes. TCP_USER_TIMEOUT would miss a frozen broker whose kernel still
// answers. Detection is not made faster, because shorter heartbeats load the broker, and a connection that is given up
// returns all its deliveries.
//
// A missed deadline is followed by a grace period, so that a process that was suspended first reads what has arrived.
type HeartbeatConn struct {
	net.Conn

	OnFirstRead func() // may be nil; after the handshake has begun, only Read touches it

	address     string // as configured
	watchWrites bool

	mu            sync.Mutex
	timeout       time.Duration
	watching      bool      // false during handshake and close, when the deadline of SetDeadline applies
	readDeadline  time.Time // applies while watching
	writeDeadline time.Time // applies while watching
}

// NewHeartbeatConn wraps a connection to address. With watchWrites, a stalled write also ends the connection.
func NewHeartbeatConn(conn net.Conn, address string, timeout time.Duration, watchWrites bool) *HeartbeatConn {
	return &HeartbeatConn{
		Conn:        conn,
		address:     address,
		timeout:     timeout,
		watchWrites: watchWrites,
	}
}

// SetTimeout changes how long the broker may be silent. It also applies to a read that is in progress.
func (c *HeartbeatConn) SetTimeout(timeout time.Duration) {
	c.mu.Lock()
	c.timeout = timeout
	c.readDeadline = time.Time{}
	c.writeDeadline = time.Time{}
	c.mu.Unlock()

	c.extendDeadline(&c.readDeadline, c.Conn.SetReadDeadline)
}

// RemoteAddr returns the configured address, so that traces show a host name.
func (c *HeartbeatConn) RemoteAddr() net.Addr { return namedAddr(c.address) }

// SetDeadline implements net.Conn. The library clears the deadline after the handshake, which starts the watch for a
// dead broker. It sets a deadline on close, which ends the watch.
func (c *HeartbeatConn) SetDeadline(deadline time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()

	c.watching = deadline.IsZero()
	c.readDeadline = time.Time{}
	c.writeDeadline = time.Time{}
	return c.Conn.SetDeadline(deadline)
}

// SetReadDeadline ignores the deadline that the library sets after each frame.
func (c *HeartbeatConn) SetReadDeadline(time.Time) error { return nil }

// Read implements net.Conn. It fails if the broker is silent for the timeout and a grace period. The library calls it
// from one goroutine.
func (c *HeartbeatConn) Read(p []byte) (int, error) {
	c.extendDeadline(&c.readDeadline, c.Conn.SetReadDeadline)
	n, err := c.Conn.Read(p)

	if n == 0 && c.timedOut(err) { // this process may have been suspended, so look once more
		c.grantGrace(&c.readDeadline, c.Conn.SetReadDeadline)
		n, err = c.Conn.Read(p)
		if n == 0 && c.timedOut(err) {
			err = c.timeoutError(sendsNothing)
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

// Write implements net.Conn. With watchWrites, it fails if the broker takes no data for the timeout and a grace period.
// The library calls it from one goroutine at a time.
func (c *HeartbeatConn) Write(p []byte) (int, error) {
	if !c.watchWrites {
		return c.Conn.Write(p)
	}

	c.extendDeadline(&c.writeDeadline, c.Conn.SetWriteDeadline)
	written := 0
	inGrace := false

	for {
		n, err := c.Conn.Write(p[written:])
		written += n
		if err == nil || !c.timedOut(err) {
			return written, err
		}

		switch {
		case n > 0: // slow, but not stalled
			c.extendDeadline(&c.writeDeadline, c.Conn.SetWriteDeadline)
			inGrace = false
		case inGrace:
			return written, c.timeoutError(takesNothing)
		default: // the first timeout without progress
			c.grantGrace(&c.writeDeadline, c.Conn.SetWriteDeadline)
			inGrace = true
		}
	}
}

// abortWrites fails writes in progress, because the library waits for them before it closes the connection.
func (c *HeartbeatConn) abortWrites() {
	c.mu.Lock()
	defer c.mu.Unlock()

	c.watching = false
	longAgo := time.Unix(1, 0)
	_ = c.Conn.SetWriteDeadline(longAgo)
}

// extendDeadline keeps the read or write deadline at least one timeout away, and passes a new deadline to apply. It
// adds the grace period as slack, so that not every read and write has to move the deadline.
func (c *HeartbeatConn) extendDeadline(deadline *time.Time, apply func(time.Time) error) {
	now := time.Now()

	c.mu.Lock()
	defer c.mu.Unlock()

	if c.watching && deadline.Sub(now) < c.timeout {
		*deadline = now.Add(c.timeout + c.gracePeriodLocked())
		_ = apply(*deadline)
	}
}

// grantGrace moves a missed read or write deadline one grace period into the future, and passes it to apply.
func (c *HeartbeatConn) grantGrace(deadline *time.Time, apply func(time.Time) error) {
	c.mu.Lock()
	defer c.mu.Unlock()

	if c.watching {
		*deadline = time.Now().Add(c.gracePeriodLocked())
		_ = apply(*deadline)
	}
}

func (c *HeartbeatConn) gracePeriodLocked() time.Duration { return min(c.timeout/10, time.Second) }

// timedOut reports whether err comes from a deadline that c has set itself, as opposed to one from SetDeadline.
func (c *HeartbeatConn) timedOut(err error) bool {
	if !errors.Is(err, os.ErrDeadlineExceeded) {
		return false
	}

	c.mu.Lock()
	defer c.mu.Unlock()

	return c.watching
}

// The symptoms of a silent broker.
const (
	sendsNothing = "no heartbeat and nothing else from the broker"
	takesNothing = "the broker took no data"
)

// IsSilence reports whether a HeartbeatConn has ended because the broker no longer sent or took data. The AMQP library
// keeps only the text of the socket's error.
func IsSilence(err error) bool {
	return strings.Contains(err.Error(), sendsNothing) || strings.Contains(err.Error(), takesNothing)
}

func (c *HeartbeatConn) timeoutError(symptom string) error {
	c.mu.Lock()
	defer c.mu.Unlock()

	return fmt.Errorf("%s for %v", symptom, c.timeout)
}

// namedAddr is a net.Addr whose host may be a name.
type namedAddr string

func (namedAddr) Network() string  { return "tcp" }
func (a namedAddr) String() string { return string(a) }
