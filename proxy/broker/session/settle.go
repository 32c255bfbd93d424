package session

import (
	"runtime"

	"rabbitonce/proxy/wait"
)

// Action is how a delivery is settled.
type Action uint8

// The actions.
const (
	Ack Action = iota
	Requeue
	Reject   // to the queue's dead-letter exchange; only through RejectNow
	SetAside // keep it unsettled and outside the prefetch, and requeue it within AsideTime
	vacate   // see Session.Vacate
	recall   // see Session.Recall
)

// Settlement is a handler's request to settle its delivery.
type Settlement struct {
	Tag    uint64
	Action Action
	Sent   chan<- struct{} // if not nil, closed once the broker has received the ack or reject
}

// Settle acks or requeues a delivery without blocking. It has no effect after the session has ended.
func (s *Session) Settle(tag uint64, action Action) {
	settlement := Settlement{Tag: tag, Action: action}

	select {
	case s.Settled <- settlement:
	case <-s.Ended:
	default: // Settled is full: after a network partition a broker may exceed the prefetch
		go s.submit(settlement)
	}
}

// Vacate tells the session that a handler will keep its delivery for long, so that the delivery does not use up the
// prefetch. The handler must still settle it.
func (s *Session) Vacate(tag uint64) { s.submit(Settlement{Tag: tag, Action: vacate}) }

// Recall requeues the deliveries that were set aside.
func (s *Session) Recall() { s.submit(Settlement{Action: recall}) }

// submit hands a settlement to Run. It blocks while Settled is full, unless the session has ended.
func (s *Session) submit(settlement Settlement) {
	select {
	case s.Settled <- settlement:
	case <-s.Ended:
	}
}

// AckNow acks without batching and reports whether the ack reached the broker. A quorum queue may apply it later.
func (s *Session) AckNow(tag uint64) bool { return s.settleNow(tag, Ack) }

// RejectNow rejects a delivery and reports whether the reject reached the broker.
func (s *Session) RejectNow(tag uint64) bool { return s.settleNow(tag, Reject) }

// settleNow settles a delivery and waits. It reports whether the broker got the settlement before the session ended.
func (s *Session) settleNow(tag uint64, action Action) bool {
	sent := make(chan struct{})
	s.submit(Settlement{Tag: tag, Action: action, Sent: sent})

	select {
	case <-sent:
	case <-s.Ended:
	}

	// Check again, because select chooses at random if both channels are closed.
	return wait.IsClosed(sent)
}

// settleAll applies the given settlement and all that wait in Settled. Then it acks the finished deliveries, unless the
// ack can wait for more of them.
func (s *Session) settleAll(settlement Settlement) error {
	// Let runnable handlers finish first, so that one ack can cover many. Together with the yield after a POST, this
	// saves 4% of the CPU in the benchmark. Neither yield has a measurable effect alone.
	runtime.Gosched()

	for more := true; more; {
		if err := s.settleOne(settlement); err != nil {
			return err
		}

		select {
		case settlement = <-s.Settled:
		default:
			more = false
		}
	}

	// An ack brings new deliveries, which is not urgent while every slot has work.
	slotsAreBusy := s.inFlight > s.Slots
	if slotsAreBusy && s.sender.batcher.waiting() <= s.sender.batchSize {
		s.sender.armTimer()
		return nil
	}
	return s.sender.ackFinished(beforeAckDelay)
}

// settleOne applies one settlement. An ordinary ack joins the batch; other acks and nacks are sent singly.
func (s *Session) settleOne(settlement Settlement) error {
	tag := settlement.Tag

	switch settlement.Action {
	case vacate:
		return s.vacate(tag)

	case recall:
		return s.recall()

	case SetAside:
		s.inFlight--
		return s.setAside(tag)

	case Requeue:
		s.inFlight--
		s.sender.holders.noteSettlement(tag)
		if s.Ordered {
			return nil // closing the channel requeues it; the batcher is not told, so no ack covers it
		}

	default: // Ack or Reject
		s.inFlight--
		s.sender.holders.noteSettlement(tag)
		s.Handled = true

		// A settlement is sent singly if its handler waits for it, which includes every Reject, or if the delivery is
		// pinned (kept for long).
		handlerWaits := settlement.Sent != nil
		canBatch := !handlerWaits && !s.sender.batcher.isPinned(tag)
		if canBatch {
			s.sender.batcher.finish(tag)
			return nil
		}
	}

	s.sender.batcher.markSettled(tag)
	return s.sender.send(command{tag: tag, action: settlement.Action, sent: settlement.Sent})
}
