package wire

import (
	"encoding/binary"
	"errors"
	"io"
	"slices"

	"rabbitonce/proxy/broker/internal/bodies"
)

const (
	contentBody = 3 // type of the frames that hold the body
	frameEnd    = 0xCE
	bodySizeAt  = 4 // in a content header, after class and weight
)

var errBodyFrame = errors.New("malformed body frame")

// partialBody is the body of a large message whose frames are arriving.
type partialBody struct {
	store        *bodies.Store
	bytes        []byte // nil: there is no room, and the frames are skipped
	length, read int64
	size         int64 // with the headers
}

// divertBody looks at a content header, whose table needs so much memory. For a large message it inserts a header that announces a
// token instead of the body, and reports true. If there is no room, the table is skipped too.
func (c *FrameConn) divertBody(channel uint16, header []byte, headers int64) bool {
	store := c.storeOf(channel)
	if store == nil || len(header) < bodySizeAt+8 {
		return false
	}
	delete(c.partial, channel)
	length := int64(binary.BigEndian.Uint64(header[bodySizeAt:]))
	size := max(length, min(length+headers, store.Alone)) // headers make no message too large
	if length < 0 || size < store.Large {
		return false
	}
	body := &partialBody{store: store, bytes: store.Allocate(length, size), length: length, size: size}
	binary.BigEndian.PutUint64(header[bodySizeAt:], bodies.TokenSize)
	if store.Discard {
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

func (c *FrameConn) insertHeader(channel uint16, payload []byte) {
	c.inserted = append(append(frameHead(contentHeader, channel, len(payload)), payload...), frameEnd)
}

// readBodyFrame consumes a frame with n bytes of a large body. After the last one it inserts a frame with the token.
func (c *FrameConn) readBodyFrame(channel uint16, n int64) (err error) {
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

func (c *FrameConn) finishBody(channel uint16) {
	body := c.partial[channel]
	delete(c.partial, channel)
	if !body.store.Discard {
		head := append(c.inserted, frameHead(contentBody, channel, bodies.TokenSize)...)
		c.inserted = append(body.store.AppendToken(head, body.bytes, body.size), frameEnd)
	}
}

// The headers that a session needs of a delivery that it does not process.
const (
	DeliveryCountHeader = "x-delivery-count"
	StreamOffsetHeader  = "x-stream-offset"
)

// withoutHeaders returns a content header with only those headers.
func withoutHeaders(payload []byte) []byte {
	at, ok := headersAt(payload)
	if at == 0 || !ok {
		return payload
	}
	table, after, ok := cutLongString(payload[at:])
	var kept []byte
	for ok && len(table) > 0 {
		var rest []byte
		value, _ := skipShortString(table)
		if rest, ok = translateValue(value, 0, new(int64)); !ok {
			break
		}
		if name := string(table[1 : len(table)-len(value)]); (name == DeliveryCountHeader || name == StreamOffsetHeader) && fixedSizes[value[0]] > 0 {
			kept = append(kept, table[:len(table)-len(rest)]...)
		}
		table = rest
	}
	if !ok {
		return payload
	}
	return slices.Concat(payload[:at], binary.BigEndian.AppendUint32(nil, uint32(len(kept))), kept, after)
}
