package forward

import (
	"net"
	"net/netip"

	"rabbitonce/forward/internal/sockdiag"
)

// socketTable is the kernel's report on the sockets of this network namespace. See [sockdiag.Table].
type socketTable interface {
	FindTCP(own, peer netip.AddrPort) sockdiag.Socket
	IsAccepted(conn *net.UnixConn) (accepted, known bool)
	Close()
}

// serverEnd is what a local server has done with a connection, and with the bytes that were written to it.
type serverEnd uint8

const (
	endUnseen   serverEnd = iota // the kernel does not tell
	endOverflow                  // the listen queue was full, so the kernel has dropped the bytes, and sends them again later
	endQueued                    // the connection waits in the listen queue
	endAccepted                  // the server has the connection, but has not read
	endRead
)

// isLocal reports whether a socket leads to this network namespace, unless NAT moves it.
func isLocal(socket net.Conn) bool {
	switch socket := socket.(type) {
	case *net.TCPConn:
		return addressOf(socket.RemoteAddr()).Addr().IsLoopback()
	case *net.UnixConn:
		return true
	default:
		return false
	}
}

// isReported reports whether the kernel shows the server's end of a local connection, or the listener that will have it.
func isReported(table socketTable, socket net.Conn) bool {
	if unix, isUnix := socket.(*net.UnixConn); isUnix {
		_, known := table.IsAccepted(unix)
		return known
	}
	return findServerSocket(table, socket).State != sockdiag.NotFound
}

// hasLostListener reports whether no socket listens any longer at the server's address. A Unix socket does not tell.
func hasLostListener(table socketTable, socket net.Conn) bool {
	if _, isUnix := socket.(*net.UnixConn); isUnix {
		return false
	}
	return table.FindTCP(addressOf(socket.RemoteAddr()), netip.AddrPort{}).State != sockdiag.Listening
}

// serverEndOf looks at a local connection to which bytes were written.
func serverEndOf(table socketTable, socket net.Conn) serverEnd {
	if unix, isUnix := socket.(*net.UnixConn); isUnix {
		return unixServerEnd(table, unix)
	}

	if end := tcpServerEnd(table, socket); end != endUnseen {
		return end
	}

	// This also holds once the listener has gone: the reset comes only in answer to the next retransmission.
	if isUnacknowledged := queuedBytes(socket) > 0; isUnacknowledged {
		return endOverflow
	}
	return tcpServerEnd(table, socket) // the bytes may have arrived since the first look
}

func tcpServerEnd(table socketTable, socket net.Conn) serverEnd {
	found := findServerSocket(table, socket)

	switch {
	case found.State != sockdiag.Established: // the server has no connection yet or has closed it, or NAT has moved it
		return endUnseen
	case found.HasUnread && found.Accepted:
		return endAccepted
	case found.HasUnread:
		return endQueued
	case found.Accepted:
		return endRead
	default:
		return endUnseen
	}
}

func unixServerEnd(table socketTable, socket *net.UnixConn) serverEnd {
	if queuedBytes(socket) == 0 { // on a Unix socket, bytes count until they are read
		return endRead
	}

	accepted, known := table.IsAccepted(socket)
	switch {
	case !known:
		return endUnseen
	case accepted:
		return endAccepted
	default:
		return endQueued
	}
}

func findServerSocket(table socketTable, socket net.Conn) sockdiag.Socket {
	return table.FindTCP(addressOf(socket.RemoteAddr()), addressOf(socket.LocalAddr()))
}

// addressOf returns the zero value for an address that is not one of TCP.
func addressOf(address net.Addr) netip.AddrPort {
	if tcp, isTCP := address.(*net.TCPAddr); isTCP {
		return tcp.AddrPort()
	}
	return netip.AddrPort{}
}
