package session

import (
	"runtime"
	"time"
)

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

// ackDelay is how long a finished delivery waits to share an ack with others. A quorum queue writes each ack to all its
// replicas, which costs the broker as much as the delivery did.
const ackDelay = 5 * time.Millisecond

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
func (s *Session) settleAll(st Settlement, ackTimer *time.Timer) error {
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
	if s.open > s.Slots && s.batcher.waiting() <= s.batchSize() { // no slot needs the deliveries that an ack would bring
		s.armTimer(ackTimer)
		return nil
	}
	return s.ackFinished(ackTimer, false)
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
	case st.Action != Requeue && st.Sent == nil && !s.batcher.isPinned(st.Tag):
		s.batcher.finish(st.Tag)
		return nil
	}
	s.batcher.skip(st.Tag)
	return s.send(command{Settlement: st})
}

// batchSize is how many finished deliveries may wait for more: a quarter of the prefetch.
func (s *Session) batchSize() int { return cap(s.Settled) / 4 }

func (s *Session) armTimer(ackTimer *time.Timer) {
	if !s.timerArmed {
		s.timerArmed = true
		ackTimer.Reset(ackDelay)
	}
}

// ackFinished sends one ack for all finished deliveries up to the first open one. Those behind it are acked singly if they
// are many, or have waited without progress.
func (s *Session) ackFinished(ackTimer *time.Timer, waited bool) error {
	if len(s.batcher.pinned) > 0 {
		if err := s.ackSingles(); err != nil {
			return err
		}
	}
	tag, acks := s.batcher.prefix()
	if acks > 0 {
		if err := s.send(command{Settlement{Tag: tag, Action: Ack}, acks > 1}); err != nil {
			return err
		}
	}
	switch behind := s.batcher.waiting(); {
	case behind > 2*s.batchSize(), waited && acks == 0:
		return s.ackSingles()
	case behind > 0:
		s.armTimer(ackTimer)
	}
	return nil
}

func (s *Session) ackSingles() error {
	for _, tag := range s.batcher.singles() {
		if err := s.send(command{Settlement: Settlement{Tag: tag, Action: Ack}}); err != nil {
			return err
		}
	}
	return nil
}
