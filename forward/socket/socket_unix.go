//go:build unix

package socket

import "syscall"

// Read reads once from a non-blocking socket. It returns 0 bytes at the end of the stream, and EAGAIN if there is
// nothing to read.
//
// Deprecated: use syscall.Read.
func Read(fd uintptr, p []byte) (int, error) { return retryOnEINTR(syscall.Read, fd, p) }

// Write writes once to a non-blocking socket, as much as there is room for. Without any room the error is EAGAIN.
//
// Deprecated: use syscall.Write.
func Write(fd uintptr, p []byte) (int, error) { return retryOnEINTR(syscall.Write, fd, p) }

// Peek is Read, but leaves in the socket what it returns.
//
// Deprecated: use syscall.Recvfrom with MSG_PEEK.
func Peek(fd uintptr, p []byte) (int, error) { return retryOnEINTR(peek, fd, p) }

func peek(fd int, p []byte) (int, error) {
	n, _, err := syscall.Recvfrom(fd, p, syscall.MSG_PEEK)
	return n, err
}

// retryOnEINTR repeats a call that a signal interrupted. It returns no negative count.
func retryOnEINTR(call func(int, []byte) (int, error), fd uintptr, p []byte) (int, error) {
	for {
		n, err := call(int(fd), p)
		if err != syscall.EINTR {
			return max(n, 0), err
		}
	}
}
