package socket

import "net"

// Prompt returns the connection that it is given.
//
// Deprecated: use the connection itself.
func Prompt(c net.Conn) net.Conn { return c }
