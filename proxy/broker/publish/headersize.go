package publish

import (
	"rabbitonce/proxy/broker"
)

// The headers of a message travel in one frame, whose size the broker limits. A message can come with headers that
// fill it, and what is added here then has no room.

// otherProperties is what a header frame holds beside the headers: eight short strings and some numbers.
const otherProperties = 4 << 10

// headerRoom is how many bytes the headers of a message may have on the publisher's connection.
func (p *Publisher) HeaderRoom() int { return headerRoom(p.broker.Frame.Load()) }

// headerRoom is how many bytes headers may have in a frame.
func headerRoom(frame int64) int {
	if frame == 0 {
		frame = broker.DefaultFrameSize
	}
	return int(frame) - otherProperties
}
