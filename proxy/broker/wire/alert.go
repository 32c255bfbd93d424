package wire

import (
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"rabbitonce/proxy/wait"
)

// alertTimeout is how long a failed write waits for the reader to receive an alert.
const alertTimeout = 500 * time.Millisecond

// AlertConn is a TLS connection whose failed writes return the broker's TLS alert. A broker may refuse the client
// certificate after the handshake (RFC 8446, 4.4.2.4): it sends an alert and closes, and a write would report only the
// reset. AlertConn is safe for one reader and one writer.
type AlertConn struct {
	net.Conn

	accepted atomic.Bool // the broker has sent data
	once     sync.Once
	readDone chan struct{} // closed once readErr is set
	readErr  error
}

// NewAlertConn wraps a connection after its TLS handshake.
func NewAlertConn(conn net.Conn) *AlertConn {
	return &AlertConn{Conn: conn, readDone: make(chan struct{})}
}

// Read implements net.Conn. It keeps the first error for Alert.
func (c *AlertConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if n > 0 {
		c.accepted.Store(true)
	}

	if err != nil {
		c.once.Do(func() {
			c.readErr = err
			close(c.readDone)
		})
	}
	return n, err
}

// Write implements net.Conn. If it fails before the broker has sent any data, it waits briefly for an alert to return
// in place of the error.
func (c *AlertConn) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	if err == nil || c.accepted.Load() {
		return n, err
	}

	wait.AtMost(alertTimeout, c.readDone)
	if alert := c.Alert(); alert != nil {
		return n, alert
	}
	return n, err
}

// Alert returns the alert that ended reading, or nil. It does not block.
func (c *AlertConn) Alert() error {
	if wait.IsClosed(c.readDone) && IsAlert(c.readErr) {
		return c.readErr
	}
	return nil
}

// IsAlert reports whether err is a TLS alert from the broker. It matches text because with TLS 1.3 the alert arrives
// after the client's handshake, and the AMQP library passes on only its text
// (https://pkg.go.dev/crypto/tls#AlertError).
func IsAlert(err error) bool { return strings.Contains(err.Error(), "remote error: tls: ") }
