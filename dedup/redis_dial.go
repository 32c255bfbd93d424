package dedup

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"syscall"

	"rabbitonce/dedup/secure"
)

// dialer opens and tracks the connections to Redis, so that those to a former primary can be dropped before they are reused.
type dialer struct {
	tls  *secure.TLSFiles        // nil without TLS
	wrap func(net.Conn) net.Conn // may be nil
	open sync.Map                // from *connection to its address
}

func (d *dialer) dial(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := (&net.Dialer{Timeout: dialTimeout}).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	if d.wrap != nil {
		conn = d.wrap(conn)
	}
	c := &connection{Conn: conn, dialer: d}
	if d.tls != nil {
		if c.Conn, err = d.startTLS(ctx, conn, address); err != nil {
			_ = conn.Close()
			return nil, err
		}
	}
	d.open.Store(c, address)
	return c, nil
}

func (d *dialer) startTLS(ctx context.Context, plain net.Conn, address string) (net.Conn, error) {
	config, err := d.tls.Load(address)
	if err != nil {
		return nil, err
	}
	conn := tls.Client(plain, config)
	return conn, wrap("tls handshake", conn.HandshakeContext(ctx))
}

// markStale makes the pool drop the connections to an address, or all for "", at their next use. Commands in flight continue.
func (d *dialer) markStale(address string) {
	for c, to := range d.open.Range {
		if address == "" || to == address {
			c.(*connection).stale.Store(true)
		}
	}
}

type connection struct {
	net.Conn
	dialer *dialer
	stale  atomic.Bool
}

func (c *connection) Close() error {
	c.dialer.open.Delete(c)
	return c.Conn.Close()
}

// SyscallConn is called by the pool to check an idle connection before reuse. On an error the pool takes another connection.
func (c *connection) SyscallConn() (syscall.RawConn, error) {
	if c.stale.Load() {
		return nil, errors.New("stale connection")
	}
	if conn, ok := c.Conn.(interface{ Quiet() bool }); ok && conn.Quiet() {
		return skipCheck{}, nil
	}
	if conn, ok := c.Conn.(syscall.Conn); ok {
		return conn.SyscallConn()
	}
	return skipCheck{}, nil // with TLS, unread bytes may belong to the protocol and prove nothing
}

// skipCheck always passes the pool's check.
type skipCheck struct{}

func (skipCheck) Control(func(uintptr)) error    { return nil }
func (skipCheck) Read(func(uintptr) bool) error  { return nil }
func (skipCheck) Write(func(uintptr) bool) error { return nil }
