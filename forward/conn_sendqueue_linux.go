package forward

import (
	"net"
	"syscall"
	"unsafe"
)

// queuedBytes returns how many written bytes the peer has yet to take, or 0 if the socket does not tell.
func queuedBytes(socket net.Conn) int {
	withDescriptor, ok := socket.(syscall.Conn)
	if !ok {
		return 0
	}

	raw, err := withDescriptor.SyscallConn()
	if err != nil {
		return 0
	}

	var queued int32
	var errno syscall.Errno
	err = raw.Control(func(fd uintptr) {
		_, _, errno = syscall.Syscall(syscall.SYS_IOCTL, fd, syscall.TIOCOUTQ, uintptr(unsafe.Pointer(&queued))) // see tcp(7)
	})
	if err != nil || errno != 0 {
		return 0
	}
	return int(queued)
}
