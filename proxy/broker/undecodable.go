package broker

import (
	"encoding/binary"
	"io"
)

// The AMQP library closes the whole connection when it cannot decode a content header. On the connections of a pool it gets a
// substitute instead, whose only property is the secret of the queue's bodyStore as the message ID.

// IsUndecodable reports whether d has lost its properties. It must then be neither processed nor acked.
func (c *Consumer) IsUndecodable(d *Delivery) bool {
	return len(d.MessageId) == secretSize && d.MessageId == string(c.window.store.secret[:])
}

// exceedsFrameSize can be true of a content header: the broker adds headers to a message, and cannot split this frame.
func (c *frameConn) exceedsFrameSize(whole int) bool {
	return c.pooled != nil && int64(whole) > c.pooled.frameSize.Load()
}

// substituteHeader consumes a content header frame of this length, and inserts the substitute.
func (c *frameConn) substituteHeader(channel uint16, whole int) error {
	const hasMessageID = 1 << 7
	if err := c.fill(frameHeaderSize + flagsAt); err != nil {
		return err
	}
	payload := append([]byte(nil), c.buffer[c.begin+frameHeaderSize:][:flagsAt]...)
	if _, err := io.CopyN(io.Discard, unframed{c}, int64(whole)); err != nil {
		return err
	}
	var secret [secretSize]byte // a probe ignores its deliveries
	if store := c.storeOf(channel); store != nil {
		secret = store.secret
	}
	payload = append(append(binary.BigEndian.AppendUint16(payload, hasMessageID), secretSize), secret[:]...)
	if !c.divertBody(channel, payload, 0) {
		c.insertHeader(channel, payload)
	}
	return nil
}
