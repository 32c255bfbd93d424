//go:build !unix

package forward

// peekSocket cannot inspect a socket on this system. A closed connection shows only when it is written or read.
func peekSocket(uintptr) socketState { return socketIdle }
