package outbound

import (
	"slices"
	"sync"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/wait"
)

// sentMessage awaits its confirm. It does not keep the body, because it can outlive its request.
type sentMessage struct {
	key           string
	id            string
	size          int // of the body
	number        int // counts the channel's messages
	result        chan<- *Failure
	answered      <-chan struct{} // closed by the confirm; nil while the message is being written
	delayed       bool            // has the header x-delay
	directReply   bool
	returned      bool // the broker has certainly returned this message
	maybeReturned bool // the broker has returned this message, or another with the same key and ID
}

// verdict returns the result of a confirmed message, which is nil for success. An ack alone is not enough, because the
// broker also acks a message that it has returned as unroutable.
func (m *sentMessage) verdict(acked bool) *Failure {
	switch {
	case !acked:
		return Failf(Nacked, "a queue refused the message, because it is full or down; other queues may have taken it")
	case m.directReply: // RabbitMQ 3.10 returns a direct reply even if it has delivered it
		return nil
	case m.maybeReturned && m.delayed: // https://github.com/rabbitmq/rabbitmq-delayed-message-exchange/issues/7
		return Failf(UnroutedDelayed, "no queue took the message yet, "+
			"but a delayed-message exchange routes it after x-delay: "+
			"for such an exchange add ?unrouted=ok, otherwise create or bind a queue")
	case m.returned:
		return Failf(Unrouted, "no queue took the message with the routing key %q: "+
			"create or bind one, or add ?unrouted=ok to discard it", m.key)
	case m.maybeReturned:
		return Failf(UnroutedCopy, "no queue took this message, or a concurrent one with the same Idempotency-Key: "+
			"create or bind one, or add ?unrouted=ok to discard it")
	}
	return nil
}

// unconfirmed lists a channel's sent messages in order. It is safe for concurrent use, and nothing waits under its
// lock.
type unconfirmed struct {
	mu       sync.Mutex
	messages []*sentMessage
	added    int
}

// add lists the message of a request, just before it is written.
func (u *unconfirmed) add(req request) *sentMessage {
	u.mu.Lock()
	defer u.mu.Unlock()

	u.added++
	_, delayed := req.message.Headers["x-delay"]
	sent := &sentMessage{
		key:         req.message.Key,
		id:          req.message.MessageId,
		size:        len(req.message.Body),
		number:      u.added,
		result:      req.result,
		delayed:     delayed,
		directReply: req.message.IsDirectReply(),
	}

	u.messages = append(u.messages, sent)
	return sent
}

func (u *unconfirmed) setAnswered(m *sentMessage, answered <-chan struct{}) {
	u.mu.Lock()
	defer u.mu.Unlock()

	m.answered = answered
}

func (u *unconfirmed) remove(m *sentMessage) {
	u.mu.Lock()
	defer u.mu.Unlock()

	i := slices.Index(u.messages, m)
	u.messages = slices.Delete(u.messages, i, i+1)
}

// readReturns marks the messages that the broker returns, until the AMQP channel closes.
//
// Both listeners are unbuffered. The library hands each return first to returns, then to barrier, and only then reads
// the confirm. So barrier holds the confirm back until the message is marked. The library skips a listener after five
// seconds: this loop must wait for nothing else, and must not rely on the two listeners alternating.
func (u *unconfirmed) readReturns(returns, barrier <-chan broker.Returned) {
	for {
		select {
		case returned, open := <-returns:
			if !open {
				return
			}
			u.markReturned(returned.RoutingKey, returned.MessageId)
		case <-barrier:
		}
	}
}

// markReturned marks every unanswered message with this key and ID, because a return has no sequence number. The mark
// is certain only for a single match. Of several copies, some may have been routed: bindings can change, and can depend
// on headers.
func (u *unconfirmed) markReturned(key, id string) {
	u.mu.Lock()
	defer u.mu.Unlock()

	var matches []*sentMessage
	for _, message := range u.messages {
		if wait.IsClosed(message.answered) {
			continue // a return precedes its confirm, so this return belongs to a later message
		}

		if message.key == key && message.id == id {
			message.maybeReturned = true
			matches = append(matches, message)
		}
	}

	if len(matches) == 1 {
		matches[0].returned = true
	}
}

func (u *unconfirmed) isEmpty() bool {
	u.mu.Lock()
	defer u.mu.Unlock()

	return len(u.messages) == 0
}

// overtaking returns how many messages were sent after the oldest unconfirmed one.
func (u *unconfirmed) overtaking() int {
	u.mu.Lock()
	defer u.mu.Unlock()

	if len(u.messages) == 0 {
		return 0
	}
	return u.added - u.messages[0].number
}
