package broker

import (
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// alertPatience is how long a write that has failed waits for what the reading hears.
const alertPatience = 500 * time.Millisecond

// alertConn is a TLS connection to a broker that may refuse our certificate after the handshake (RFC 8446, 4.4.2.4): it sends
// an alert that says why, and closes. A write that comes then fails with a reset and knows nothing of the alert, which is
// still there to be read. Such a write returns the alert. Safe for one reader and one writer.
type alertConn struct {
	net.Conn
	heard atomic.Bool // something was read: we are accepted
	once  sync.Once
	ended chan struct{} // closed when the reading has ended
	err   error         // why; read after ended
}

func newAlertConn(c net.Conn) *alertConn { return &alertConn{Conn: c, ended: make(chan struct{})} }

// Read implements net.Conn.
func (c *alertConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if n > 0 {
		c.heard.Store(true)
	}
	if err != nil {
		c.once.Do(func() { c.err = err; close(c.ended) })
	}
	return n, err
}

// Write implements net.Conn.
func (c *alertConn) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	if err == nil || c.heard.Load() {
		return n, err
	}
	patience := time.NewTimer(alertPatience)
	defer patience.Stop()
	select {
	case <-c.ended:
		if alert := c.alert(); alert != nil {
			return n, alert
		}
	case <-patience.C:
	}
	return n, err
}

// alert is what ended the reading, if that was an alert; else nil.
func (c *alertConn) alert() error {
	select {
	case <-c.ended:
		if alertRemedy(c.err.Error()) != "" {
			return c.err
		}
	default:
	}
	return nil
}
