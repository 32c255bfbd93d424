//go:build !linux

package sockdiag

import (
	"net"
	"net/netip"
)

// Table finds no socket on this system.
type Table struct{}

// FindTCP returns the zero Socket.
func (*Table) FindTCP(_, _ netip.AddrPort) Socket { return Socket{} }

// IsAccepted reports that the kernel does not tell.
func (*Table) IsAccepted(*net.UnixConn) (accepted, known bool) { return false, false }

// Close does nothing.
func (*Table) Close() {}
