package session

import "time"

const (
	burstLimit  = 32
	burstWindow = 250 * time.Millisecond // what a healthy broker needs for burstLimit settlements
)

// burst counts recent settlements. While more than burstLimit commands wait for a quorum queue, RabbitMQ buffers
// further ones in the channel, and drops them if the channel closes. A client cannot see this, because calls are still
// answered (https://github.com/rabbitmq/rabbitmq-server/blob/main/deps/rabbit/src/rabbit_fifo_client.erl).
//
// An ordered session cannot end that backlog with a cancel, which would lose the order. So after a burst it waits up to
// half a second before it closes. If an ack is dropped all the same, the record in the store covers the redelivery.
type burst struct {
	began           time.Time
	count           int
	previousApplied time.Time // when the previous burst will have been applied
}

// add counts a settlement. It begins a new burst if the current one is older than burstWindow.
func (b *burst) add(now time.Time) {
	if now.Sub(b.began) > burstWindow {
		b.previousApplied = now.Add(b.closeDelay(now))
		b.began = now
		b.count = 0
	}

	b.count++
}

// closeDelay returns how long the channel must stay open for the queue to apply the settlements that were sent.
func (b *burst) closeDelay(now time.Time) time.Duration {
	applied := b.previousApplied

	mayBeBuffered := b.count > burstLimit/2
	if mayBeBuffered {
		applied = b.began.Add(2 * burstWindow)
	}

	return max(0, applied.Sub(now))
}
