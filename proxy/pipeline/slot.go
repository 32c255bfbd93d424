package pipeline

import (
	"context"
	"errors"
	"time"

	"rabbitonce/forward"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/flow"
)

// workerSlots is how many messages may be worked on at once: as many as there may be requests, and some more that are claimed
// meanwhile, so that the service does not wait for the store. A killed process cannot say which of its claims had begun a
// request; where every unknown outcome is a dead letter there are no more.
func workerSlots(c forward.Config) int {
	if c.OnUnknown == forward.UnknownDeadLetter {
		return c.Concurrency
	}
	return c.Concurrency + min(max(c.Concurrency/4, 4), c.Concurrency-1)
}

// heldSlot is a worker slot, with the turn to begin a request where FORWARD_RATE is set, and a place at the service once it is
// admitted. It is used by one goroutine.
type heldSlot struct {
	queue    *Queue
	turn     bool // to begin a request
	admitted bool
	freed    bool
}

// errHeldBack is the end of a wait for a place at the service when no request should begin any more.
var errHeldBack = errors.New("the queue was held back before the request began")

// admit waits until fewer than FORWARD_CONCURRENCY requests are under way: this one may begin then. The error is errHeldBack when
// none should begin since the slot was taken, or the cause of hold's end.
func (s *heldSlot) admit(hold context.Context) error {
	if s.admitted {
		return nil
	}
	select {
	case s.queue.requests <- struct{}{}:
	default:
		s.queue.held(1)
		defer s.queue.held(-1)
		select {
		case s.queue.requests <- struct{}{}:
		case <-hold.Done():
			return context.Cause(hold)
		}
	}
	s.admitted = true
	if s.queue.Throttle.HoldsBack() || !s.queue.serviceGate.IsOpen() {
		return errHeldBack
	}
	return nil
}

// begin tells that a request begins.
func (s *heldSlot) begin() {
	if s.turn {
		s.turn = false
		s.queue.pacer.Begun()
	}
}

// free gives the slot back, once, with the place at the service, and the turn if no request has begun.
func (s *heldSlot) free() {
	if s.turn {
		s.turn = false
		s.queue.pacer.Pass()
	}
	if s.admitted {
		s.admitted = false
		<-s.queue.requests
	}
	if !s.freed {
		s.freed = true
		s.queue.Throttle.Give()
	}
}

// takeSlot waits until the service and the store answer and a worker slot is free. The caller frees it. The error is
// errHeldTooLong, or the cause of hold's end.
func (q *Queue) takeSlot(hold context.Context, m *Message) (heldSlot, error) {
	defer q.entered(m)
	since := time.Now()
	if m.entering {
		since = m.received // it has waited in line
	}
	q.held(1)
	defer q.held(-1)
	for {
		if err := q.serviceGate.Wait(hold); err != nil {
			return heldSlot{}, err
		}
		if err := q.waitForStore(hold); err != nil {
			return heldSlot{}, err
		}
		if err := q.Throttle.Take(hold, since); err != nil {
			return heldSlot{}, err
		}
		slot := heldSlot{queue: q}
		if err := q.pacer.Wait(hold); err != nil {
			slot.free()
			return heldSlot{}, err
		}
		slot.turn = q.pacer.Interval > 0
		braked := slot.turn && q.Throttle.HoldsBack() // since the slot was given
		if !braked && q.serviceGate.IsOpen() && (q.needsNoStore() || q.storeGate.IsOpen()) && hold.Err() == nil {
			return slot, nil
		}
		slot.free()
	}
}

// noSlot is how a turn ends that got no slot.
func (q *Queue) noSlot(hold context.Context, m *Message, err error) turn {
	switch {
	case !errors.Is(err, flow.ErrHeldTooLong):
		return over(ending{fate: fateReturned})
	case q.parkSoon(hold, m, config.ReturnStep):
		return over(ending{fate: fateParked})
	}
	return again(0)
}
