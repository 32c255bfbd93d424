package session

import (
	"cmp"
	"context"
	"errors"
	"time"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/internal/policy"
)

// ErrEnded cancels the deliveries of a session that has ended.
var ErrEnded = errors.New("the session that brought the delivery has ended")

// Session is one consumer on one channel. The goroutine of Run owns the channel and the unexported fields.
type Session struct {
	Consumer *broker.Consumer
	Slots    int  // how many deliveries can be processed at once; set before Run
	Ordered  bool // requeue only by closing the channel, see cancelIfDraining; set before Run
	// Limits returns what is in force on the queue, if that is known; set before Run.
	Limits func() *policy.Limits

	Settled chan Settlement // from the handlers to Run; its capacity is the prefetch
	Ended   chan struct{}   // closed when Run returns; Lost and Handled may be read after that
	Lost    error           // the result of Run
	Handled bool            // at least one delivery was acked or rejected

	out           sender
	abort         <-chan struct{}
	open          int // deliveries received and not settled
	draining      bool
	streamChecked bool
	renewal       renewal
}

// New returns the session of a consumer that was started with this prefetch.
func New(c *broker.Consumer, prefetch int) *Session {
	out := sender{consumer: c, ack: c.Ack, batcher: newAckBatcher(), batchSize: prefetch / 4, ackTimer: time.NewTimer(time.Hour)}
	out.ackTimer.Stop()
	return &Session{Consumer: c, Settled: make(chan Settlement, prefetch), Ended: make(chan struct{}), out: out}
}

// HurryOn names the signal that precedes a shutdown's closing of the connection. It must be called before Run.
func (s *Session) HurryOn(abort <-chan struct{}) { s.abort = abort }

// Run calls start for each delivery, with a context that ends with drainCtx or the session, and sends the settlements. It
// returns nil once drainCtx has ended and every delivery is settled, or an error if the channel ends first, or ErrRenew.
func (s *Session) Run(drainCtx context.Context, start func(context.Context, *broker.Delivery)) (err error) {
	drainCtx, s.renewal.drain = context.WithCancelCause(drainCtx)
	ctx, cancel := context.WithCancelCause(drainCtx)
	defer func() {
		cancel(ErrEnded)
		s.Lost = err
		err = cmp.Or(err, s.renewal.end(drainCtx))
		close(s.Ended)
		s.Consumer.Close()
	}()
	defer s.out.ackTimer.Stop()
	deliveries, drain, abort := s.Consumer.Deliveries, drainCtx.Done(), s.abort
	for (deliveries != nil && (!s.Ordered || !s.draining)) || s.open > 0 || s.renewing() {
		select {
		case d, ok := <-deliveries:
			switch {
			case ok && s.Consumer.IsUndecodable(&d):
				return broker.ErrUndecodable
			case ok && s.isStream(&d):
				return broker.ErrStream
			case ok:
				err = s.receiveWithBody(ctx, &d, start)
			case s.renewing():
				deliveries = nil
				s.awaitRoom(ctx)
			case !s.draining:
				return s.Consumer.EndCause()
			default:
				deliveries = nil
			}
		case st := <-s.Settled:
			if err = s.cancelIfDraining(drainCtx); err == nil {
				err = s.settleAll(st)
			}
		case <-s.renewal.room:
			deliveries, err = s.finishRenewal()
		case <-s.renewal.roomDue:
			err = s.lookForRoom()
		case <-s.renewal.asideDue:
			err = s.recall()
		case <-s.renewal.trialEnd:
			err = s.renew()
		case <-s.out.ackTimer.C:
			s.out.timerArmed = false
			err = s.out.ackFinished(true)
		case <-s.out.budget.commitDue():
			err = s.out.commit()
		case <-abort:
			abort = nil
			err = s.out.commitBeforeAbort()
		case <-drain:
			drain = nil
			err = s.cancelIfDraining(drainCtx)
		case notice := <-s.Consumer.Closed: // once the consumer is cancelled, this is the only sign of a lost channel
			return broker.ChannelEnd(notice)
		}
		if err != nil {
			return s.Consumer.EndCause()
		}
		s.renewInOrder()
	}
	return s.out.finish(s.kept())
}

// cancelIfDraining cancels the consumer once drainCtx has ended. This must precede any requeue, or the broker would deliver
// the message here again. It blocks Run, because the library allows one call on a channel at a time.
//
// An ordered session does not cancel: the broker would at once give the following messages to the next consumer
// (https://www.rabbitmq.com/docs/consumers#single-active-consumer). Nor does it requeue single messages, which a quorum
// queue redelivers in the order of their return. Closing the channel requeues all of them in order, in quorum queues
// (https://github.com/rabbitmq/rabbitmq-server/blob/main/deps/rabbit/src/rabbit_fifo.erl, return_all) and in classic ones
// (https://www.rabbitmq.com/docs/nack#overview).
func (s *Session) cancelIfDraining(drainCtx context.Context) error {
	if s.draining || drainCtx.Err() == nil {
		return nil
	}
	s.draining = true
	if s.Ordered || s.renewal.active {
		return nil
	}
	s.out.budget = newDrainBudget()
	return s.Consumer.Cancel()
}

func (s *Session) returnsLimit() int64 {
	if s.Limits == nil {
		return broker.ReturnsLimit
	}
	return s.Limits().ReturnsLimit()
}

// isStream asks the broker, once per session, if a delivery has the header of a stream: a publisher can set it too.
func (s *Session) isStream(d *broker.Delivery) bool {
	if _, ok := d.Headers[broker.StreamOffset]; !ok || s.streamChecked {
		return false
	}
	s.streamChecked = true
	return s.Consumer.IsStream()
}

// receive starts a handler, or requeues the delivery during a drain. A delivery at broker.ReturnsLimit gets a handler even
// then, because it has to go through a wait queue.
func (s *Session) receive(ctx context.Context, d *broker.Delivery, start func(context.Context, *broker.Delivery)) error {
	if s.Ordered && ctx.Err() != nil {
		return nil
	}
	s.open++
	if ctx.Err() == nil || broker.DeliveryCount(d) >= s.returnsLimit() {
		start(ctx, d)
		return nil
	}
	requeue := Settlement{Tag: d.DeliveryTag, Action: Requeue}
	select {
	case s.Settled <- requeue:
		return nil
	default: // after a network partition a broker may exceed the prefetch
		return s.settleOne(requeue)
	}
}
