package broker

import (
	"encoding/binary"
	"io"
	"net"
)

// fieldTypeConn rewrites header fields of type L to type l while reading. Both are signed 64-bit integers
// (https://www.rabbitmq.com/amqp-0-9-1-errata#section_3). py-amqp (Celery, Kombu) writes L for large numbers, RabbitMQ 3.x
// passes it on, and the AMQP library closes the whole connection when it reads one. Only one goroutine may read.
type fieldTypeConn struct {
	net.Conn
	buffer     []byte
	begin, end int // the unread part of buffer
	frameLeft  int // unread bytes of the current frame
}

const (
	frameHeaderSize = 7       // type, channel, size
	contentHeader   = 2       // type of the frame that holds the properties
	maxHeaderFrame  = 1 << 20 // larger frames pass unchanged; the negotiated size is much smaller
	maxNesting      = 32      // of tables and arrays, as in the library
)

func newFieldTypeConn(c net.Conn) *fieldTypeConn {
	return &fieldTypeConn{Conn: c, buffer: make([]byte, 32<<10)}
}

func (c *fieldTypeConn) Read(p []byte) (int, error) {
	if c.frameLeft == 0 {
		if err := c.nextFrame(); err != nil {
			return 0, err
		}
	}
	p = p[:min(len(p), c.frameLeft)]
	n, err := 0, error(nil)
	if c.begin < c.end {
		n = copy(p, c.buffer[c.begin:c.end])
		c.begin += n
	} else {
		n, err = c.Conn.Read(p)
	}
	c.frameLeft -= n
	return n, err
}

// nextFrame reads the length of the next frame. A content header is buffered whole and translated.
func (c *fieldTypeConn) nextFrame() error {
	if err := c.fill(frameHeaderSize); err != nil {
		return err
	}
	head := c.buffer[c.begin:]
	size := int(binary.BigEndian.Uint32(head[3:])) + 1 // with the frame-end byte
	if head[0] == contentHeader && size <= maxHeaderFrame {
		if err := c.fill(frameHeaderSize + size); err != nil {
			return err
		}
		translateProperties(c.buffer[c.begin+frameHeaderSize : c.begin+frameHeaderSize+size-1])
	}
	c.frameLeft = frameHeaderSize + size
	return nil
}

// fill reads until n bytes are in the buffer.
func (c *fieldTypeConn) fill(n int) error {
	have := c.end - c.begin
	if have >= n {
		return nil
	}
	target := c.buffer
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

// translateProperties rewrites the header table of a content header in place, and leaves malformed input for the library
// to report. Two optional properties precede the table (https://www.rabbitmq.com/resources/specs/amqp0-9-1.pdf, 4.2.6.1).
func translateProperties(payload []byte) {
	const flagsAt, moreFlags = 12, 1
	const hasType, hasEncoding, hasHeaders = 1 << 15, 1 << 14, 1 << 13
	if len(payload) < flagsAt+2 {
		return
	}
	flags := binary.BigEndian.Uint16(payload[flagsAt:])
	if flags&hasHeaders == 0 || flags&moreFlags != 0 {
		return
	}
	rest, ok := payload[flagsAt+2:], true
	for _, before := range []uint16{hasType, hasEncoding} {
		if ok && flags&before != 0 {
			rest, ok = skipShortString(rest)
		}
	}
	if table, _, found := cutLongString(rest); ok && found {
		translateFields(table, true, 0)
	}
}

// translateFields translates the content of a table (named) or an array, and reports whether it is well-formed.
func translateFields(b []byte, named bool, depth int) bool {
	ok := true
	for ok && len(b) > 0 {
		if named {
			b, _ = skipShortString(b) // nil if malformed, which translateValue refuses
		}
		b, ok = translateValue(b, depth)
	}
	return ok
}

// translateValue translates the first value in b and returns what follows it.
func translateValue(b []byte, depth int) (rest []byte, ok bool) {
	if len(b) == 0 || depth > maxNesting {
		return nil, false
	}
	kind := b[0]
	switch kind {
	case 'L':
		b[0] = 'l'
	case 'S', 'x':
		_, rest, ok = cutLongString(b[1:])
		return rest, ok
	case 'A', 'F':
		inner, rest, ok := cutLongString(b[1:])
		return rest, ok && translateFields(inner, kind == 'F', depth+1)
	}
	size := int(fixedSizes[kind])
	if size == 0 || len(b) < size {
		return nil, false
	}
	return b[size:], true
}

// fixedSizes has the size of each fixed-size field type, including the type byte.
var fixedSizes = [256]uint8{
	'V': 1, 't': 2, 'b': 2, 'B': 2, 's': 3, 'u': 3, 'I': 5, 'i': 5, 'f': 5, 'D': 6, 'l': 9, 'L': 9, 'd': 9, 'T': 9,
}

func skipShortString(b []byte) (rest []byte, ok bool) {
	if len(b) == 0 || len(b) < 1+int(b[0]) {
		return nil, false
	}
	return b[1+int(b[0]):], true
}

// cutLongString splits off a block that starts with its length in four bytes.
func cutLongString(b []byte) (inner, rest []byte, ok bool) {
	if len(b) < 4 {
		return nil, nil, false
	}
	size := binary.BigEndian.Uint32(b)
	if uint64(size) > uint64(len(b)-4) {
		return nil, nil, false
	}
	return b[4 : 4+size], b[4+size:], true
}
