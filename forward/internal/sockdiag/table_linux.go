package sockdiag

import (
	"encoding/binary"
	"net"
	"net/netip"
	"sync"
	"syscall"
)

// The layouts and numbers are those of linux/sock_diag.h, inet_diag.h and unix_diag.h.
const (
	byFamily   = 20 // SOCK_DIAG_BY_FAMILY
	headerSize = syscall.NLMSG_HDRLEN
	maxAnswer  = 512
	anyCookie  = ^uint64(0)

	tcpEstablished = 1
	tcpListen      = 10

	showPeer      = 4 // UDIAG_SHOW_PEER
	peerAttribute = 2 // UNIX_DIAG_PEER
)

// Table looks sockets up. The zero value is ready, and it is safe for concurrent use.
type Table struct {
	mu      sync.Mutex
	netlink int // a file descriptor, which the first question opens
	isOpen  bool
}

// FindTCP returns the socket that is bound to own and connected to peer, or else the one that listens at own.
// With the zero peer, it finds only a listener.
func (t *Table) FindTCP(own, peer netip.AddrPort) Socket {
	var request [headerSize + 56]byte
	query := request[headerSize:] // struct inet_diag_req_v2

	query[0] = syscall.AF_INET6
	if own.Addr().Unmap().Is4() {
		query[0] = syscall.AF_INET
	}
	query[1] = syscall.IPPROTO_TCP
	binary.BigEndian.PutUint16(query[8:], own.Port())
	binary.BigEndian.PutUint16(query[10:], peer.Port())
	copy(query[12:], own.Addr().Unmap().AsSlice())
	copy(query[28:], peer.Addr().Unmap().AsSlice())
	binary.NativeEndian.PutUint64(query[48:], anyCookie)

	var buffer [maxAnswer]byte
	answer := t.ask(request[:], buffer[:]) // struct inet_diag_msg
	if len(answer) < 72 {
		return Socket{}
	}

	unread := binary.NativeEndian.Uint32(answer[56:])
	inode := binary.NativeEndian.Uint32(answer[68:]) // accept gives it one
	return Socket{State: stateOf(answer[1]), Accepted: inode != 0, HasUnread: unread > 0}
}

func stateOf(tcpState byte) State {
	switch tcpState {
	case tcpEstablished:
		return Established
	case tcpListen:
		return Listening
	default:
		return Changing
	}
}

// IsAccepted reports whether the server has accepted the other end of a connection. known is false if the kernel does
// not tell.
func (t *Table) IsAccepted(conn *net.UnixConn) (accepted, known bool) {
	var request [headerSize + 24]byte
	query := request[headerSize:] // struct unix_diag_req

	query[0] = syscall.AF_UNIX
	binary.NativeEndian.PutUint32(query[8:], inodeOf(conn))
	binary.NativeEndian.PutUint32(query[12:], showPeer)
	binary.NativeEndian.PutUint64(query[16:], anyCookie)

	var buffer [maxAnswer]byte
	answer := t.ask(request[:], buffer[:]) // struct unix_diag_msg, and its attributes
	if len(answer) < 24 || binary.NativeEndian.Uint16(answer[18:]) != peerAttribute {
		return false, false
	}

	peerInode := binary.NativeEndian.Uint32(answer[20:])
	return peerInode != 0, true
}

// inodeOf returns the number by which the kernel finds a Unix socket, or 0, which finds none.
func inodeOf(conn *net.UnixConn) uint32 {
	raw, err := conn.SyscallConn()
	if err != nil {
		return 0
	}

	var stat syscall.Stat_t
	var statErr error
	err = raw.Control(func(fd uintptr) { statErr = syscall.Fstat(int(fd), &stat) })
	if err != nil || statErr != nil {
		return 0
	}
	return uint32(stat.Ino)
}

// ask fills in the request's header, and returns the answer without its header. It returns nil after any error.
func (t *Table) ask(request, buffer []byte) []byte {
	binary.NativeEndian.PutUint32(request[0:], uint32(len(request)))
	binary.NativeEndian.PutUint16(request[4:], byFamily)
	binary.NativeEndian.PutUint16(request[6:], syscall.NLM_F_REQUEST)

	t.mu.Lock()
	defer t.mu.Unlock()

	if err := t.openLocked(); err != nil {
		return nil
	}
	if _, err := syscall.Write(t.netlink, request); err != nil {
		return nil
	}

	n, err := syscall.Read(t.netlink, buffer) // the kernel has answered during the write
	if err != nil || n < headerSize || binary.NativeEndian.Uint16(buffer[4:]) != byFamily {
		return nil
	}
	return buffer[headerSize:n]
}

func (t *Table) openLocked() error {
	if t.isOpen {
		return nil
	}

	const kind = syscall.SOCK_DGRAM | syscall.SOCK_CLOEXEC | syscall.SOCK_NONBLOCK
	netlink, err := syscall.Socket(syscall.AF_NETLINK, kind, syscall.NETLINK_INET_DIAG)
	if err != nil {
		return err
	}

	t.netlink = netlink
	t.isOpen = true
	return nil
}

// Close frees the table's file descriptor. A later question opens another.
func (t *Table) Close() {
	t.mu.Lock()
	defer t.mu.Unlock()

	if t.isOpen {
		_ = syscall.Close(t.netlink) // the descriptor is freed even after an error
		t.isOpen = false
	}
}
