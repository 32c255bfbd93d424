package broker

import (
	"encoding/binary"
	"io"
	"net"
)

const (
	firstBufferSize = 2 << 10 // enough for a quiet queue
	busyBufferSize  = 32 << 10

	frameHeaderSize = 7       // type, channel, size
	contentHeader   = 2       // type of the frame that holds the properties
	maxHeaderFrame  = 1 << 20 // larger frames pass unchanged; the negotiated size is much smaller
)

// frameConn edits frames before the AMQP library reads them: see fieldtype.go and largebody.go. Only one goroutine may read.
type frameConn struct {
	net.Conn
	buffer     []byte
	begin, end int // the unread part of buffer
	frameLeft  int // unread bytes of the current frame

	store    *bodyStore              // nil: all bodies pass
	partial  map[uint16]*partialBody // by channel
	inserted []byte                  // the unread part of a frame that the broker did not send
}

func newFrameConn(c net.Conn, store *bodyStore) *frameConn {
	return &frameConn{Conn: c, buffer: make([]byte, firstBufferSize), store: store, partial: map[uint16]*partialBody{}}
}

func (c *frameConn) Read(p []byte) (n int, err error) {
	for err == nil && c.frameLeft == 0 && len(c.inserted) == 0 {
		err = c.nextFrame()
	}
	switch {
	case len(c.inserted) > 0:
		n = copy(p, c.inserted)
		c.inserted = c.inserted[n:]
	case err == nil:
		n, err = unframed{c}.Read(p[:min(len(p), c.frameLeft)])
		c.frameLeft -= n
	}
	if err != nil {
		clear(c.partial) // frees their memory
	}
	return n, err
}

// unframed reads the bytes as the broker sent them, the buffered ones first.
type unframed struct{ *frameConn }

func (c unframed) Read(p []byte) (int, error) {
	if c.begin == c.end {
		return c.Conn.Read(p)
	}
	n := copy(p, c.buffer[c.begin:c.end])
	c.begin += n
	return n, nil
}

// nextFrame begins the next frame. A content header is buffered whole and edited; a frame of a large body is consumed.
func (c *frameConn) nextFrame() error {
	if err := c.fill(frameHeaderSize); err != nil {
		return err
	}
	head := c.buffer[c.begin:]
	kind, channel, size := head[0], binary.BigEndian.Uint16(head[1:]), int(binary.BigEndian.Uint32(head[3:]))
	whole := frameHeaderSize + size + 1 // with the frame-end byte
	switch {
	case kind == contentBody && c.partial[channel] != nil:
		return c.readBodyFrame(channel, int64(size))
	case kind == contentHeader && size < maxHeaderFrame:
		if err := c.fill(whole); err != nil {
			return err
		}
		payload := c.buffer[c.begin+frameHeaderSize:][:size]
		translateProperties(payload)
		c.divertBody(channel, payload)
	}
	c.frameLeft = whole
	return nil
}

// fill reads until n bytes are in the buffer.
func (c *frameConn) fill(n int) error {
	have := c.end - c.begin
	if have >= n {
		return nil
	}
	target := c.buffer
	if c.end == len(target) && len(target) < busyBufferSize { // the last read filled it
		target = make([]byte, busyBufferSize)
	}
	if n > len(target) {
		target = make([]byte, n)
	}
	copy(target, c.buffer[c.begin:c.end]) // moving a few bytes makes room for many messages
	c.buffer, c.begin, c.end = target, 0, have
	got, err := io.ReadAtLeast(c.Conn, c.buffer[c.end:], n-have)
	c.end += got
	if err == io.EOF && c.end > c.begin {
		err = io.ErrUnexpectedEOF
	}
	return err
}
