package broker

import (
	"bytes"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"io"
	"sync"
	"sync/atomic"
)

const (
	contentBody = 3 // type of the frames that hold the body
	frameEnd    = 0xCE
	bodySizeAt  = 4 // in a content header, after class and weight

	secretSize = 16
	tokenSize  = secretSize + 8 + 8 // secret, serial number, size of the message
)

var errBodyFrame = errors.New("malformed body frame")

// bodyStore carries large bodies from a connection to its consumer, past the AMQP library, which would accept any size and
// need three times as much memory. The library gets a token as the body. It begins with a secret, so no publisher can forge one.
type bodyStore struct {
	memory  *Memory
	discard bool // the library gets an empty body instead of a token
	secret  [secretSize]byte
	queue   string
	shed    atomic.Int64 // what the queue held when it shed a body

	mu     sync.Mutex
	serial uint64
	bodies map[uint64][]byte
}

func newBodyStore(memory *Memory) *bodyStore {
	s := &bodyStore{memory: memory, bodies: map[uint64][]byte{}}
	_, _ = rand.Read(s.secret[:]) // never fails
	return s
}

// bodyStoreFor returns the store for deliveries that belong to no session; nil if their bodies pass through the library.
func bodyStoreFor(purpose Purpose) *bodyStore {
	if purpose == ForKeepAlive {
		return &bodyStore{memory: &Memory{large: minLargeBody}, discard: true}
	}
	return nil
}

// appendToken keeps body, which is nil if it was skipped, and appends its token to b.
func (s *bodyStore) appendToken(b, body []byte, size int64) []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.serial++
	if body != nil {
		s.bodies[s.serial] = body
	}
	b = binary.BigEndian.AppendUint64(append(b, s.secret[:]...), s.serial)
	return binary.BigEndian.AppendUint64(b, uint64(size))
}

// redeem exchanges a token for its body, which is nil if it was skipped. Anything else is returned as it is.
func (s *bodyStore) redeem(token []byte) (body []byte, size int64) {
	if len(token) != tokenSize || !bytes.HasPrefix(token, s.secret[:]) {
		return token, int64(len(token))
	}
	serial := binary.BigEndian.Uint64(token[secretSize:])
	s.mu.Lock()
	defer s.mu.Unlock()
	body = s.bodies[serial]
	delete(s.bodies, serial)
	return body, int64(binary.BigEndian.Uint64(token[secretSize+8:]))
}

// clear drops the bodies of deliveries that no session will receive.
func (s *bodyStore) clear() {
	s.mu.Lock()
	defer s.mu.Unlock()
	clear(s.bodies)
}

// partialBody is the body of a large message whose frames are arriving.
type partialBody struct {
	store        *bodyStore
	bytes        []byte // nil: there is no room, and the frames are skipped
	length, read int64
	size         int64 // with the headers
}

// divertBody looks at a content header, whose table needs so much memory. For a large message it inserts a header that announces a
// token instead of the body, and reports true. If there is no room, the table is skipped too.
func (c *frameConn) divertBody(channel uint16, header []byte, headers int64) bool {
	store := c.storeOf(channel)
	if store == nil || len(header) < bodySizeAt+8 {
		return false
	}
	delete(c.partial, channel)
	length := int64(binary.BigEndian.Uint64(header[bodySizeAt:]))
	size := max(length, min(length+headers, store.memory.alone)) // headers make no message too large
	if length < 0 || size < store.memory.large {
		return false
	}
	body := &partialBody{store: store, bytes: store.memory.allocate(store, length, size), length: length, size: size}
	binary.BigEndian.PutUint64(header[bodySizeAt:], tokenSize)
	if store.discard {
		binary.BigEndian.PutUint64(header[bodySizeAt:], 0)
	} else if body.bytes == nil {
		header = withoutHeaders(header)
	}
	c.insertHeader(channel, header)
	if c.partial[channel] = body; length == 0 { // no body frame follows
		c.finishBody(channel)
	}
	return true
}

func (c *frameConn) insertHeader(channel uint16, payload []byte) {
	c.inserted = append(append(frameHead(contentHeader, channel, len(payload)), payload...), frameEnd)
}

// readBodyFrame consumes a frame with n bytes of a large body. After the last one it inserts a frame with the token.
func (c *frameConn) readBodyFrame(channel uint16, n int64) (err error) {
	body := c.partial[channel]
	if n > body.length-body.read {
		return errBodyFrame
	}
	c.begin += frameHeaderSize
	if body.bytes == nil {
		_, err = io.CopyN(io.Discard, unframed{c}, n)
	} else {
		_, err = io.ReadFull(unframed{c}, body.bytes[body.read:][:n])
	}
	if err != nil {
		return err
	}
	if err := c.fill(1); err != nil {
		return err
	}
	if c.buffer[c.begin] != frameEnd {
		return errBodyFrame
	}
	c.begin++
	if body.read += n; body.read == body.length {
		c.finishBody(channel)
	}
	return nil
}

func (c *frameConn) finishBody(channel uint16) {
	body := c.partial[channel]
	delete(c.partial, channel)
	if !body.store.discard {
		head := append(c.inserted, frameHead(contentBody, channel, tokenSize)...)
		c.inserted = append(body.store.appendToken(head, body.bytes, body.size), frameEnd)
	}
}
