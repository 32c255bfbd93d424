//go:build unix

package forward

import "syscall"

// peekSocket reports the state of a socket without consuming data. It never waits, because Go keeps sockets
// non-blocking.
func peekSocket(fd uintptr) socketState {
	var buffer [1]byte
	for {
		n, _, err := syscall.Recvfrom(int(fd), buffer[:], syscall.MSG_PEEK)
		switch {
		case err == nil && n > 0:
			return socketHasData
		case err == syscall.EAGAIN:
			return socketIdle
		case err == syscall.EINTR:
			continue
		default: // the end of the stream, or a failure
			return socketClosed
		}
	}
}
