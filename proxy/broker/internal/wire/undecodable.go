package wire

import (
	"encoding/binary"
	"io"

	"rabbitonce/proxy/broker/internal/bodies"
)

// The AMQP library closes the whole connection when it cannot decode a content header. On the connections of a pool it gets a
// substitute instead, whose only property is the secret of the queue's bodies.Store as the message ID.

// exceedsFrameSize can be true of a content header: the broker adds headers to a message, and cannot split this frame.
func (c *FrameConn) exceedsFrameSize(whole int) bool {
	return c.pooled != nil && int64(whole) > c.pooled.FrameSize.Load()
}

// substituteHeader consumes a content header frame of this length, and inserts the substitute.
func (c *FrameConn) substituteHeader(channel uint16, whole int) error {
	const hasMessageID = 1 << 7
	if err := c.fill(frameHeaderSize + flagsAt); err != nil {
		return err
	}
	payload := append([]byte(nil), c.buffer[c.begin+frameHeaderSize:][:flagsAt]...)
	if _, err := io.CopyN(io.Discard, unframed{c}, int64(whole)); err != nil {
		return err
	}
	var secret [bodies.SecretSize]byte // a probe ignores its deliveries
	if store := c.storeOf(channel); store != nil {
		secret = store.Secret
	}
	payload = append(append(binary.BigEndian.AppendUint16(payload, hasMessageID), bodies.SecretSize), secret[:]...)
	if !c.divertBody(channel, payload, 0) {
		c.insertHeader(channel, payload)
	}
	return nil
}
