//go:build !linux

package forward

import "net"

// queuedBytes returns 0, because only Linux is asked how many written bytes the peer has yet to take.
func queuedBytes(net.Conn) int { return 0 }
