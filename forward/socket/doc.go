// Package socket reads and writes non-blocking sockets, for programs that still import it.
//
// Deprecated: rabbitonce does not use it. Use net.Conn, or package syscall.
package socket
