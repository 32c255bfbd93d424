package wire

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"io"
	"net"
	"sync"
	"sync/atomic"

	"rabbitonce/proxy/broker/internal/bodies"
)

const (
	firstBufferSize = 2 << 10 // enough for a quiet queue
	busyBufferSize  = 32 << 10

	frameHeaderSize = 7       // type, channel, size
	methodFrame     = 1       // type of the frame that holds a command
	contentHeader   = 2       // type of the frame that holds the properties
	maxHeaderFrame  = 1 << 20 // larger frames pass unchanged; the negotiated size is much smaller

	basicDeliver = "\x00\x3c\x00\x3c" // class and method, which the consumer tag follows
)

// FrameConn edits frames before the AMQP library reads them: see fieldtype.go, largebody.go and undecodable.go. Only one goroutine may read.
type FrameConn struct {
	net.Conn
	buffer     []byte
	begin, end int // the unread part of buffer
	frameLeft  int // unread bytes of the current frame

	pooled   *Consumers               // nil outside a pool
	stores   map[uint16]*bodies.Store // by channel: that of its latest delivery
	store    *bodies.Store            // for channels without one; nil: their bodies pass
	partial  map[uint16]*partialBody  // by channel
	inserted []byte                   // the unread part of a frame that the broker did not send
}

// NewFrameConn wraps c. store and pooled may be nil.
func NewFrameConn(c net.Conn, store *bodies.Store, pooled *Consumers) *FrameConn {
	return &FrameConn{
		Conn: c, buffer: make([]byte, firstBufferSize), pooled: pooled,
		store: store, stores: map[uint16]*bodies.Store{}, partial: map[uint16]*partialBody{},
	}
}

func (c *FrameConn) Read(p []byte) (n int, err error) {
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
type unframed struct{ *FrameConn }

func (c unframed) Read(p []byte) (int, error) {
	if c.begin == c.end {
		return c.Conn.Read(p)
	}
	n := copy(p, c.buffer[c.begin:c.end])
	c.begin += n
	return n, nil
}

// nextFrame begins the next frame. A content header is buffered whole and edited; a frame of a large body is consumed.
func (c *FrameConn) nextFrame() error {
	if err := c.fill(frameHeaderSize); err != nil {
		return err
	}
	head := c.buffer[c.begin:]
	kind, channel, size := head[0], binary.BigEndian.Uint16(head[1:]), int(binary.BigEndian.Uint32(head[3:]))
	whole := frameHeaderSize + size + 1 // with the frame-end byte
	switch {
	case kind == contentBody && c.partial[channel] != nil:
		return c.readBodyFrame(channel, int64(size))
	case kind == methodFrame && c.pooled != nil && size < maxHeaderFrame:
		if err := c.fill(whole); err != nil {
			return err
		}
		c.noteDelivery(channel, c.buffer[c.begin+frameHeaderSize:][:size])
	case kind == contentHeader && c.exceedsFrameSize(whole):
		return c.substituteHeader(channel, whole)
	case kind == contentHeader && size < maxHeaderFrame:
		if err := c.fill(whole); err != nil {
			return err
		}
		payload := c.buffer[c.begin+frameHeaderSize:][:size]
		headers, decodable := translateProperties(payload)
		if !decodable && c.pooled != nil {
			return c.substituteHeader(channel, whole)
		}
		if c.divertBody(channel, payload, headers) {
			c.begin += whole
			return nil
		}
	}
	c.frameLeft = whole
	return nil
}

// noteDelivery finds the queue that the content after a basic.deliver belongs to.
func (c *FrameConn) noteDelivery(channel uint16, method []byte) {
	if arguments, ok := bytes.CutPrefix(method, []byte(basicDeliver)); ok {
		if rest, ok := skipShortString(arguments); ok {
			c.stores[channel] = c.pooled.storeOf(arguments[1 : len(arguments)-len(rest)])
		}
	}
}

func (c *FrameConn) storeOf(channel uint16) *bodies.Store { return cmp.Or(c.stores[channel], c.store) }

func frameHead(kind byte, channel uint16, size int) []byte {
	return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint16([]byte{kind}, channel), uint32(size))
}

// fill reads until n bytes are in the buffer.
func (c *FrameConn) fill(n int) error {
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

// Consumers lists the queues on a pooled connection. It is safe for concurrent use.
type Consumers struct {
	FrameSize atomic.Int64 // as negotiated; 0 during the handshake

	mu     sync.Mutex
	stores map[string]*bodies.Store
}

// Add sends the large bodies of a queue to its store, which may be nil. tag is its consumer tags up to the first hyphen.
func (c *Consumers) Add(tag string, store *bodies.Store) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.stores == nil {
		c.stores = map[string]*bodies.Store{}
	}
	c.stores[tag] = store
}

// storeOf returns nil for the consumer of a probe. It goes by the tag, because the library does not reveal channel numbers.
func (c *Consumers) storeOf(tag []byte) *bodies.Store {
	tag, _, _ = bytes.Cut(tag, []byte("-"))
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.stores[string(tag)]
}
