package session

import (
	"context"
	"errors"
	"runtime"
	"time"

	"rabbitonce/proxy/broker"
)

// settlement is what a delivery's handler wants done with it on the channel that brought it.
type Settlement struct {
	Tag    uint64
	Action Action
	Sent   chan<- struct{} // closed once the broker has the ack or reject; nil when nobody waits for that
}

type Action uint8

const (
	Ack Action = iota
	Requeue
	Reject // to the queue's dead-letter exchange
)

const (
	// ackPatience is how long a finished delivery waits for an ack that covers others, too: for a quorum queue each ack is a
	// command that all its replicas write down, and costs the broker as much as the delivery did.
	ackPatience = 5 * time.Millisecond
)

var ErrEnded = errors.New("the session that brought the delivery has ended")

// session is one consumer on one channel. A delivery belongs to the session that brought it: after the session ended
// its settlement is dropped, since the same tag on another channel is another message. What was recorded covers the
// redelivery.
//
// run owns the channel and every field but ended and settled.
type Session struct {
	Consumer *broker.Consumer
	ack      func(tag uint64, multiple bool) error // the consumer's
	Settled  chan Settlement
	Ended    chan struct{} // closed by run when it returns
	Lost     error         // why the broker's side ended; nil when all was settled first. Read after ended

	book      *ackBook
	open      int  // deliveries taken in and not settled
	Slots     int  // how many of them can be worked on at once
	patient   bool // the timer runs for what is finished and not acked
	cancelled bool // the consumer was cancelled by us; when ordered: nothing is taken in any more
	Ordered   bool // what is not settled goes back all at once, with the channel; see cancelWhenHeld
	askedType bool // the broker was asked whether the queue is a stream
	Handled   bool // something was settled other than by giving it back
	burst     burst
}

func New(c *broker.Consumer, prefetch int) *Session {
	return &Session{Consumer: c, ack: c.Ack, Settled: make(chan Settlement, prefetch), Ended: make(chan struct{}), book: newAckBook()}
}

// settle hands a settlement over, without waiting; it is dropped when the session has ended.
func (s *Session) Settle(tag uint64, verb Action) {
	st := Settlement{Tag: tag, Action: verb}
	select {
	case s.Settled <- st:
	case <-s.Ended:
	default: // more deliveries than the prefetch, see takeIn
		go func() {
			select {
			case s.Settled <- st:
			case <-s.Ended:
			}
		}()
	}
}

// ackNow acknowledges tag without waiting for others and reports whether the ack reached the broker. A quorum queue may
// still have to take it in: see burst.
func (s *Session) AckNow(tag uint64) bool { return s.settleNow(tag, Ack) }

// rejectNow rejects tag and reports whether the reject reached the broker.
func (s *Session) RejectNow(tag uint64) bool { return s.settleNow(tag, Reject) }

func (s *Session) settleNow(tag uint64, verb Action) bool {
	sent := make(chan struct{})
	select {
	case s.Settled <- Settlement{Tag: tag, Action: verb, Sent: sent}:
	case <-s.Ended:
		return false
	}
	select {
	case <-sent:
		return true
	case <-s.Ended:
	}
	select {
	case <-sent: // both came
		return true
	default:
		return false
	}
}

// run takes deliveries in and settles them until the channel ends, or until hold ends and every delivery is settled.
// start is called for each delivery, with a context that ends with hold or with the session. The error tells why the
// broker's side ended.
func (s *Session) Run(hold context.Context, start func(hold context.Context, d *broker.Delivery)) (err error) {
	inner, end := context.WithCancelCause(hold)
	defer func() {
		end(ErrEnded)
		s.Lost = err
		close(s.Ended)
		s.Consumer.Close()
	}()
	patience := time.NewTimer(time.Hour)
	patience.Stop()
	defer patience.Stop()
	deliveries := s.Consumer.Deliveries
	for (deliveries != nil && !s.leaving()) || s.open > 0 {
		select {
		case d, ok := <-deliveries:
			switch {
			case ok && s.provesStream(&d):
				return broker.ErrStream
			case ok:
				if s.takeIn(inner, &d, start) != nil {
					return s.Consumer.Ended()
				}
			case !s.cancelled:
				return s.Consumer.Ended()
			default:
				deliveries = nil
			}
		case st := <-s.Settled:
			if s.cancelWhenHeld(hold) != nil || s.settleAll(st, patience) != nil {
				return s.Consumer.Ended()
			}
		case <-patience.C:
			s.patient = false
			if s.ackFinished(patience, true) != nil {
				return s.Consumer.Ended()
			}
		case <-s.draining(hold):
			if s.cancelWhenHeld(hold) != nil {
				return s.Consumer.Ended()
			}
		case err := <-s.Consumer.Closed: // after our own cancel this is the only notice of a lost channel
			return broker.ChannelEnd(err)
		}
	}
	if err := s.ackFinished(patience, true); err != nil {
		return err
	}
	if err := s.ackSingles(); err != nil {
		return err
	}
	time.Sleep(s.burst.quiet(time.Now()))
	return nil
}

// draining is closed when the consumer has to be cancelled; nil, which is never ready, once it was.
func (s *Session) draining(hold context.Context) <-chan struct{} {
	if s.cancelled {
		return nil
	}
	return hold.Done()
}

// cancelWhenHeld cancels the consumer once hold has ended: before anything is given back, or the broker would hand it
// out to us again. It waits for the broker, here, since the library takes one call on a channel at a time.
//
// Where order is kept the consumer is not cancelled: on a queue with a single active consumer the broker would at once
// hand the messages behind ours to the next one (https://www.rabbitmq.com/docs/consumers#single-active-consumer). Nor
// is anything given back one by one: a quorum queue puts returns in a line of their own, in the order in which they
// come. When its channel closes, all that is unsettled goes back at once and in order, in quorum queues
// (https://github.com/rabbitmq/rabbitmq-server/blob/main/deps/rabbit/src/rabbit_fifo.erl, return_all) and in classic
// ones (https://www.rabbitmq.com/docs/nack#overview).
func (s *Session) cancelWhenHeld(hold context.Context) error {
	if s.cancelled || hold.Err() == nil {
		return nil
	}
	s.cancelled = true
	if s.Ordered {
		return nil
	}
	return s.Consumer.Cancel()
}

// leaving tells that the session only waits for what is in a POST: the channel's end gives back the rest.
func (s *Session) leaving() bool { return s.Ordered && s.cancelled }

// provesStream asks the broker, once a session, when a delivery looks like a stream's.
func (s *Session) provesStream(d *broker.Delivery) bool {
	if s.askedType || !broker.FromStream(d) {
		return false
	}
	s.askedType = true
	return s.Consumer.IsStream()
}

// takeIn starts a handler, or gives the delivery back when the session no longer takes any. One that has come back
// before is the handler's all the same: it may have to take another way than back.
func (s *Session) takeIn(inner context.Context, d *broker.Delivery, start func(context.Context, *broker.Delivery)) error {
	if s.Ordered && inner.Err() != nil {
		return nil
	}
	s.open++
	if inner.Err() != nil && broker.DeliveryCount(d) < broker.ReturnsLimit {
		back := Settlement{Tag: d.DeliveryTag, Action: Requeue}
		select {
		case s.Settled <- back:
			return nil
		default: // more deliveries than the prefetch, as a broker may hand out after its nodes lost each other
			return s.settleOne(back)
		}
	}
	start(inner, d)
	return nil
}

// settleAll settles st and what else is there once everybody who is ready to run has had a turn, so that one ack can cover
// many.
func (s *Session) settleAll(st Settlement, patience *time.Timer) error {
	runtime.Gosched()
	for more := true; more; {
		if err := s.settleOne(st); err != nil {
			return err
		}
		select {
		case st = <-s.Settled:
		default:
			more = false
		}
	}
	if s.open > s.Slots && s.book.waiting() <= s.many() { // nobody waits for the deliveries that an ack would bring
		s.ackSoon(patience)
		return nil
	}
	return s.ackFinished(patience, false)
}

// many finished deliveries do not wait for more.
func (s *Session) many() int { return cap(s.Settled) / 4 }

func (s *Session) ackSoon(patience *time.Timer) {
	if !s.patient {
		s.patient = true
		patience.Reset(ackPatience)
	}
}

// ackFinished sends one ack for all that is finished up to the first open delivery. What lies behind that is acked one by one
// if it is much, or has waited and is stuck; else it waits for an ack that covers it.
func (s *Session) ackFinished(patience *time.Timer, waited bool) error {
	tag, acks := s.book.prefix()
	if acks > 0 {
		s.burst.add(time.Now())
		if err := s.ack(tag, acks > 1); err != nil {
			return err
		}
	}
	switch behind := s.book.waiting(); {
	case behind > 2*s.many(), waited && acks == 0:
		return s.ackSingles()
	case behind > 0:
		s.ackSoon(patience)
	}
	return nil
}

func (s *Session) settleOne(st Settlement) error {
	s.open--
	s.Handled = s.Handled || st.Action != Requeue
	switch {
	case st.Action == Requeue && s.Ordered:
		return nil // still open for the book: no ack may cover it
	case st.Action == Requeue:
		s.book.forgo(st.Tag)
		s.burst.add(time.Now())
		return s.Consumer.Requeue(st.Tag)
	case st.Sent != nil:
		s.book.forgo(st.Tag)
		act := func(tag uint64) error { return s.ack(tag, false) }
		if st.Action == Reject {
			act = s.Consumer.Reject
		}
		s.burst.add(time.Now())
		if err := act(st.Tag); err != nil {
			return err
		}
		if err := s.Consumer.Arrived(); err != nil {
			return err
		}
		close(st.Sent)
		return nil
	}
	s.book.finish(st.Tag)
	return nil
}

func (s *Session) ackSingles() error {
	for _, tag := range s.book.singles() {
		s.burst.add(time.Now())
		if err := s.ack(tag, false); err != nil {
			return err
		}
	}
	return nil
}
