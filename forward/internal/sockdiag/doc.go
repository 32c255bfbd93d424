// Package sockdiag asks the kernel about the sockets of this network namespace, also those of other processes.
//
// Only Linux answers, by sock_diag(7). That needs no privilege, but a sandbox may forbid its address family AF_NETLINK.
package sockdiag

// State is how far the connection of a TCP socket has come.
type State uint8

// The states that this package tells apart.
const (
	NotFound    State = iota // or the kernel does not answer
	Listening                // the socket is a listener
	Established              // the handshake is complete, and neither side has closed
	Changing                 // the handshake or the close is under way
)

// Socket describes a TCP socket.
type Socket struct {
	State     State
	Accepted  bool // a process has the socket; otherwise it waits in the listen queue
	HasUnread bool
}
