package outbound

import (
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/broker/publish"
	"rabbitonce/proxy/wait"
)

const (
	// maxUnconfirmed limits a channel's unconfirmed messages, including those whose request has timed out. With about
	// 1,000 messages for a queue that does not confirm, the broker's flow control stops the whole connection.
	maxUnconfirmed = 256

	// maxOvertaking bounds the confirms that the AMQP library keeps in memory while an earlier one is missing.
	maxOvertaking = 1 << 16

	// A channel's idle ticker fires every idleTime. The channel closes after idleTicksToClose ticks without a request,
	// because only two ticks prove that a whole idleTime has passed.
	idleTime         = time.Minute
	idleTicksToClose = 2
)

// request asks a channel to publish a message.
type request struct {
	message *Message
	result  chan<- *Failure // buffered; gets exactly one value
}

// channel is an AMQP channel in confirm mode that many requests share.
type channel struct {
	conn          *connection
	route         route
	requests      chan request  // unbuffered: a message that was not taken was certainly not sent
	retired       chan struct{} // closed when no more requests are taken
	retiredResult *Failure      // the result of the requests that were not taken; set before retired is closed

	hasPermit atomic.Bool   // from the connection's channelSemaphore
	successor handover      // from the channel that gets the permit next; may be nil
	confirmed chan struct{} // signals that the channel may have become idle
	idleTicks <-chan time.Time

	amqp        publish.Channel
	closed      chan struct{}     // closed with the AMQP channel
	notice      *broker.AMQPError // why the AMQP channel ended; set before closed is closed
	slots       chan struct{}     // one token for each unconfirmed message
	unconfirmed unconfirmed
	readers     sync.WaitGroup // the goroutines that wait for returns and confirms
}

func newChannel(conn *connection, route route) *channel {
	return &channel{
		conn:      conn,
		route:     route,
		requests:  make(chan request),
		retired:   make(chan struct{}),
		confirmed: make(chan struct{}, 1),
		closed:    make(chan struct{}),
		slots:     make(chan struct{}, maxUnconfirmed),
	}
}

// run opens the channel as soon as channel_max allows, writes the messages of its requests, and closes the channel.
func (c *channel) run() {
	permits := c.conn.permits

	acquired := permits.acquire(c.conn.timeout)
	if !acquired {
		c.retire(permits.exhaustedFailure())
		return
	}
	defer func() { permits.release(c.successor) }() // by then another channel may have asked for the permit

	c.hasPermit.Store(true)
	c.idleTicks = time.Tick(idleTime)

	if err := c.open(); err != nil {
		if c.conn.amqp.IsClosed() {
			c.retire(notWritten) // the requests may try the next connection
		} else {
			c.retire(Failf(NoRoom, "%v", err))
		}
		return
	}

	c.writeRequests()
	c.close()
}

// open opens the AMQP channel, and starts a goroutine that reads its returns and then its close notice.
func (c *channel) open() (err error) {
	c.amqp, err = c.conn.amqp.OpenChannel()
	if err != nil {
		return err
	}

	// The library hands each returned message to both listeners before it reads on. It therefore waits at barrier
	// until we have handled the return, and cannot report that message's confirm too early.
	returns := c.amqp.NotifyReturn(make(chan broker.Returned))
	barrier := c.amqp.NotifyReturn(make(chan broker.Returned))

	c.readers.Go(func() {
		c.unconfirmed.readReturns(returns, barrier)
		c.notice = <-c.amqp.Notice
		close(c.closed)
	})
	return nil
}

// writeRequests writes one message after another, until the channel has to be closed.
func (c *channel) writeRequests() {
	// The first message goes alone. If the broker refuses the exchange, no other message is left with an unknown outcome.
	answered, usable := c.writeNext()
	if !usable {
		return
	}
	usable = c.awaitFirstConfirm(answered)

	// While one confirm is missing, the library keeps all later confirms in memory. Closing the channel frees them.
	for usable && c.unconfirmed.overtaking() < maxOvertaking {
		_, usable = c.writeNext()
	}
}

// writeNext waits for a slot and a request, and writes the request's message. answered is closed when the confirm
// arrives. usable is false if the channel has to be closed.
func (c *channel) writeNext() (answered <-chan struct{}, usable bool) {
	select {
	case c.slots <- struct{}{}:
	case <-c.closed:
		return nil, false
	}

	req, ok := c.nextRequest()
	if !ok {
		return nil, false
	}
	return c.write(req)
}

// nextRequest waits for a request. It reports false if the channel has ended, has been idle for too long, or is idle
// while another channel needs its permit (its place within the broker's channel_max).
func (c *channel) nextRequest() (request, bool) {
	// A waiting request takes precedence over handing the permit over.
	select {
	case req := <-c.requests:
		return req, true
	default:
	}

	idleTicks := 0
	for {
		var handovers <-chan handover // stays nil, and so never fires, while confirms are outstanding
		if c.unconfirmed.isEmpty() {
			if idleTicks >= idleTicksToClose {
				return request{}, false
			}
			handovers = c.conn.permits.handovers
		}

		select {
		case req := <-c.requests:
			return req, true
		case <-c.confirmed: // check again whether the channel is idle
		case <-c.idleTicks:
			idleTicks++
		case successor := <-handovers:
			c.successor = successor
			return request{}, false
		case <-c.closed:
			return request{}, false
		}
	}
}

// write sends the request's message, and awaits the confirm in the background. answered is closed when the confirm
// arrives. ok is false if the write failed.
func (c *channel) write(req request) (answered <-chan struct{}, ok bool) {
	message := req.message
	sent := c.unconfirmed.add(req)

	confirm, err := c.amqp.Send(WireName(message.Exchange), message.Key, message.Publishing)
	if errors.Is(err, broker.ErrClosed) { // the message's last frame was not written
		c.unconfirmed.remove(sent)
		sent.result <- notWritten
		return nil, false
	}
	if err != nil {
		return nil, false // the message stays unconfirmed, and close gives it a result
	}

	c.unconfirmed.setAnswered(sent, confirm.Done())
	c.readers.Go(func() { c.awaitConfirm(sent, confirm) })
	return confirm.Done(), true
}

// awaitConfirm waits for the confirm of a message, frees the message's slot, and gives its request the result.
func (c *channel) awaitConfirm(sent *sentMessage, confirm publish.Confirm) {
	<-confirm.Done()

	acked := confirm.Acked()
	if !acked && c.amqp.IsClosed() {
		return // the library also reports a closed channel as a nack; close gives the message a result
	}

	if acked {
		c.conn.amqp.Watchdog.NoteConfirm()
	}

	c.unconfirmed.remove(sent)
	<-c.slots // make room for another unconfirmed message
	sent.result <- sent.verdict(acked)

	select {
	case c.confirmed <- struct{}{}: // tell nextRequest that the channel may be idle now
	default:
	}
}

// awaitFirstConfirm reports whether the broker answered the first message in time and left the channel open. It keeps
// waiting during a memory or disk alarm, because a new channel would be blocked too.
func (c *channel) awaitFirstConfirm(answered <-chan struct{}) bool {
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

// close stops taking requests, closes the AMQP channel if it is still open, and gives every remaining request a result.
func (c *channel) close() {
	if c.amqp.IsClosed() {
		<-c.closed // wait until c.notice is set
		c.retire(resultOfWaiting(c.notice))
	} else {
		c.retire(notWritten)
		c.allowLastConfirms()
		_ = c.amqp.Close()
	}

	c.readers.Wait()
	failUnconfirmed(c.unconfirmed.messages, c.notice)
}

// allowLastConfirms waits for PUBLISH_TIMEOUT if messages are unconfirmed. After that time no request waits for a
// confirm.
func (c *channel) allowLastConfirms() {
	if c.unconfirmed.isEmpty() {
		return
	}

	wait.AtMost(c.conn.timeout, c.closed)
}

// retire stops taking requests. Those that wait for this channel get result, and later ones get a new channel.
func (c *channel) retire(result *Failure) {
	c.conn.forget(c.route)
	c.retiredResult = result
	close(c.retired)
}
