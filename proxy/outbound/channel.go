package outbound

import (
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/internal/publishconn"
)

const (
	// maxUnconfirmed includes messages whose request has timed out. With about 1,000 messages for a queue that does not confirm,
	// the broker's flow control stops the whole connection.
	maxUnconfirmed = 256
	// maxOvertaking bounds the confirms that the AMQP library keeps in memory while an earlier one is missing.
	maxOvertaking = 1 << 16
)

type request struct {
	message *Message
	result  chan<- *Failure // buffered; gets exactly one value
}

// channel is an AMQP channel in confirm mode that many requests share.
type channel struct {
	conn       *connection
	route      route
	requests   chan request  // unbuffered: a message that was not taken was certainly not sent
	retired    chan struct{} // closed when no more requests are taken
	forWaiting *Failure      // the result of the requests that were not taken; set before retired is closed

	placed    atomic.Bool   // it has one of the connection's places
	successor chan struct{} // of the channel that gets the place next; may be nil
	confirmed chan struct{} // signals that the channel may have become idle
	idleTicks <-chan time.Time

	amqp        publishconn.Channel
	closed      chan struct{}     // closed with the AMQP channel
	notice      *broker.AMQPError // why; set before closed is closed
	slots       chan struct{}     // one token for each unconfirmed message
	unconfirmed unconfirmed
	readers     sync.WaitGroup
}

func newChannel(conn *connection, r route) *channel {
	return &channel{
		conn: conn, route: r, requests: make(chan request), retired: make(chan struct{}),
		closed: make(chan struct{}), slots: make(chan struct{}, maxUnconfirmed), confirmed: make(chan struct{}, 1),
	}
}

// run is the whole life of the channel.
func (c *channel) run() {
	if !c.conn.places.take(c.conn.timeout) {
		c.retire(c.conn.places.full())
		return
	}
	defer func() { c.conn.places.leave(c.successor) }()
	c.placed.Store(true)
	c.idleTicks = time.Tick(idleTime)
	if err := c.open(); err != nil {
		if c.conn.amqp.IsClosed() {
			c.retire(notWritten)
		} else {
			c.retire(Failf(NoRoom, "%v", err))
		}
		return
	}
	// The first message goes alone. If the broker refuses the exchange, no other message is left with an unknown outcome.
	if first := c.writeNext(); first != nil && c.awaitFirst(first) {
		for c.unconfirmed.overtaking() < maxOvertaking {
			if c.writeNext() == nil {
				break
			}
		}
	}
	c.close()
}

func (c *channel) open() (err error) {
	if c.amqp, err = c.conn.amqp.OpenChannel(); err != nil {
		return err
	}
	returns, marked := c.amqp.NotifyReturn(make(chan broker.Returned)), c.amqp.NotifyReturn(make(chan broker.Returned))
	c.readers.Go(func() {
		c.unconfirmed.readReturns(returns, marked)
		c.notice = <-c.amqp.Notice
		close(c.closed)
	})
	return nil
}

// writeNext waits for a slot and a request, and writes its message. It returns nil if the channel is to be closed.
func (c *channel) writeNext() (answered <-chan struct{}) {
	select {
	case c.slots <- struct{}{}:
	case <-c.closed:
		return nil
	}
	select {
	case r := <-c.requests: // before it could give up its place
		return c.write(r)
	default:
	}
	for ticks := 0; ; {
		var wanted <-chan chan struct{}
		if c.unconfirmed.isEmpty() {
			if wanted = c.conn.places.wanted; ticks >= 2 { // a whole idleTime lies between two ticks
				return nil
			}
		}
		select {
		case r := <-c.requests:
			return c.write(r)
		case <-c.confirmed:
		case <-c.idleTicks:
			ticks++
		case c.successor = <-wanted:
			return nil
		case <-c.closed:
			return nil
		}
	}
}

func (c *channel) write(r request) (answered <-chan struct{}) {
	m, sent := r.message, c.unconfirmed.add(r)
	confirm, err := c.amqp.Send(WireName(m.Exchange), m.Key, m.Publishing)
	if errors.Is(err, broker.ErrClosed) { // the message's last frame was not written
		c.unconfirmed.remove(sent)
		sent.result <- notWritten
	}
	if err != nil { // after any other error the message stays listed, and close answers it
		return nil
	}
	c.unconfirmed.setAnswered(sent, confirm.Done())
	c.readers.Go(func() {
		<-confirm.Done()
		if acked := confirm.Acked(); acked || !c.amqp.IsClosed() { // the library also reports a closed channel as a nack
			c.unconfirmed.remove(sent)
			<-c.slots
			sent.result <- sent.verdict(acked)
			select {
			case c.confirmed <- struct{}{}:
			default:
			}
		}
	})
	return confirm.Done()
}

// awaitFirst reports whether the broker answered in time and left the channel open. During an alarm no other channel would do better.
func (c *channel) awaitFirst(answered <-chan struct{}) bool {
	for {
		select {
		case <-answered:
			return !c.amqp.IsClosed()
		case <-time.After(c.conn.timeout):
			if !c.conn.amqp.Alarm.Active() {
				return false
			}
		}
	}
}

// close gives every remaining request its result.
func (c *channel) close() {
	if c.amqp.IsClosed() {
		<-c.closed
		c.retire(resultOfWaiting(c.notice))
	} else {
		c.retire(notWritten)
		if !c.unconfirmed.isEmpty() {
			select {
			case <-c.closed:
			case <-time.After(c.conn.timeout): // by now no request waits for a confirm
			}
		}
		_ = c.amqp.Close()
	}
	c.readers.Wait()
	failUnconfirmed(c.unconfirmed.messages, c.notice)
}

func (c *channel) retire(forWaiting *Failure) {
	c.conn.forget(c.route)
	c.forWaiting = forWaiting
	close(c.retired)
}
