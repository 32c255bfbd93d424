package session

import "runtime"

// Action is how a delivery is settled.
type Action uint8

// The actions.
const (
	Ack Action = iota
	Requeue
	Reject   // to the queue's dead-letter exchange; only through RejectNow
	SetAside // keep it unsettled and outside the prefetch, and requeue it within AsideTime
	vacate
	recall
)

// Settlement is a handler's request to settle its delivery.
type Settlement struct {
	Tag    uint64
	Action Action
	Sent   chan<- struct{} // if not nil, closed once the broker has received the ack or reject
}

// Settle acks or requeues a delivery without blocking. It has no effect after the session has ended.
func (s *Session) Settle(tag uint64, action Action) {
	st := Settlement{Tag: tag, Action: action}
	select {
	case s.Settled <- st:
	case <-s.Ended:
	default: // the broker exceeded the prefetch, see receive
		go s.submit(st)
	}
}

// Vacate takes a delivery that its handler will keep for long out of the prefetch. It must still be settled.
func (s *Session) Vacate(tag uint64) { s.submit(Settlement{Tag: tag, Action: vacate}) }

// Recall requeues the deliveries that were set aside.
func (s *Session) Recall() { s.submit(Settlement{Action: recall}) }

func (s *Session) submit(st Settlement) {
	select {
	case s.Settled <- st:
	case <-s.Ended:
	}
}

// AckNow acks without batching and reports whether the ack reached the broker. A quorum queue may apply it later.
func (s *Session) AckNow(tag uint64) bool { return s.settleNow(tag, Ack) }

// RejectNow rejects a delivery and reports whether the reject reached the broker.
func (s *Session) RejectNow(tag uint64) bool { return s.settleNow(tag, Reject) }

func (s *Session) settleNow(tag uint64, action Action) bool {
	sent := make(chan struct{})
	s.submit(Settlement{Tag: tag, Action: action, Sent: sent})
	select {
	case <-sent:
	case <-s.Ended:
	}
	select {
	case <-sent: // wins if both are closed
		return true
	default:
		return false
	}
}

// settleAll settles st and all queued settlements. It first yields to runnable handlers, so that one ack can cover many.
// Together with the yield after a POST, that saves 4% of the CPU in the benchmark. Neither shows alone.
func (s *Session) settleAll(st Settlement) error {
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
	if s.open > s.Slots && s.out.batcher.waiting() <= s.out.batchSize { // no slot needs the deliveries that an ack would bring
		s.out.armTimer()
		return nil
	}
	return s.out.ackFinished(false)
}

func (s *Session) settleOne(st Settlement) error {
	switch st.Action {
	case vacate:
		return s.vacate(st.Tag)
	case recall:
		return s.recall()
	case SetAside:
		s.open--
		return s.setAside(st.Tag)
	}
	s.open--
	s.Handled = s.Handled || st.Action != Requeue
	switch {
	case st.Action == Requeue && s.Ordered:
		return nil // stays open in the batcher: no ack may cover it
	case st.Action != Requeue && st.Sent == nil && !s.out.batcher.isPinned(st.Tag):
		s.out.batcher.finish(st.Tag)
		return nil
	}
	s.out.batcher.skip(st.Tag)
	return s.out.send(command{Settlement: st})
}
