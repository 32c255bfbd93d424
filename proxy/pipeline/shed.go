package pipeline

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/flow"
)

// A large message that only waits must not keep the memory from a queue that needs it. Without ORDERING it moves to a wait queue.
// With ORDERING it sheds its body: the delivery stays unacked in its position, and when its turn comes, the session
// is replaced to fetch it again. That is one return for all that the session holds, however long the message has waited.

const (
	// minShed is below the size of every large message. Smaller ones are spared a timer.
	minShed = 2 << 10
	// shedInterval is how often a waiting message looks whether its memory is wanted.
	shedInterval = 250 * time.Millisecond
)

// offerBody lets an ordered message shed its body once a queue has waited this long for memory. Nothing may use its body or headers
// until withdraw has been called, nor after that unless hasBody.
func (q *Queue) offerBody(m *message, waited time.Duration) (withdraw func()) {
	if m.ticket == nil || broker.Footprint(m.Delivery) < minShed {
		return func() {}
	}
	if m.expiry != expiryNone || m.isFollowing() || m.unclaimed.Attempts > 0 || m.hasVerdict() {
		return func() {} // a return could delete it, or forget what only this process knows of it
	}
	m.ticket.offered = true
	var (
		mu        sync.Mutex
		timer     *time.Timer
		withdrawn bool
	)
	mu.Lock()
	defer mu.Unlock()
	timer = time.AfterFunc(shedInterval, func() {
		mu.Lock()
		defer mu.Unlock()
		if !withdrawn && !q.shedIfWanted(m, waited) {
			timer.Reset(shedInterval)
		}
	})
	return func() {
		mu.Lock()
		defer mu.Unlock()
		withdrawn, m.ticket.offered = true, false
		timer.Stop()
	}
}

// shedIfWanted spares a queue that may be auto-delete: between two sessions it would vanish, or its stand-in could change the order.
func (q *Queue) shedIfWanted(m *message, waited time.Duration) bool {
	if !q.deadLetters.oversized.memory.IsWanted(m.Body, waited) || !q.mayReturn() || q.guard.OrderingRefusal() != nil {
		return false
	}
	if facts := q.broker.Facts(); facts.AutoDelete || facts.Type != broker.TypeQuorum && facts.Arguments == nil {
		return false
	}
	m.session.Consumer.Shed(m.Delivery)
	m.ticket.shed = true
	return true
}

// hasBody is asked when it is a message's turn. If it has shed its body, its session drains, and it must be returned.
func (m *message) hasBody() bool {
	if m.isShed() {
		m.session.Renew()
	}
	return !m.isShed()
}

func (m *message) isShed() bool { return m.ticket != nil && m.ticket.shed }

func (m *message) mayLackBody() bool { return m.ticket != nil && (m.ticket.offered || m.ticket.shed) }

// awaitTurnOrShed is awaitTurn. The first message of a key offers its body later than those behind it, which may free enough.
func (q *Queue) awaitTurnOrShed(drainCtx context.Context, m *message, t *turn) (r result, ok bool) {
	if m.ticket == nil || m.job != nil {
		return q.awaitTurn(drainCtx, m, t)
	}
	withdraw := q.offerBody(m, 2*q.cfg.Retry.Hold)
	r, ok = q.awaitTurn(drainCtx, m, t)
	if withdraw(); ok && !m.hasBody() {
		return settleAs(dispositionReturned), false
	}
	return r, ok
}

// waitOrShed is delayer.wait for a message that may have to make room. awaitTurnOrShed follows unless the result is final.
func (q *Queue) waitOrShed(drainCtx context.Context, m *message, r result) result {
	hold := q.cfg.Retry.Hold
	switch {
	case m.ticket != nil && m.job == nil:
		defer q.offerBody(m, 2*hold)()
	case m.ticket == nil && r.nominal > 0 && q.delayer.stepFor(r.nominal) == 0 && !m.isFollowing():
		if q.deadLetters.oversized.memory.IsWanted(m.Body, hold) && q.delayer.tryMove(drainCtx, m, hold) {
			return settleAs(dispositionDelayed)
		}
	}
	return q.delayer.wait(drainCtx, m, r)
}

// memoryWaits reports the waits for memory of a queue and its work queue as one.
type memoryWaits struct {
	*flow.Dependency
	lasting atomic.Int64
}

func (w *memoryWaits) report(cause error) {
	if cause != nil {
		w.lasting.Add(1)
		w.Down(cause)
	} else if w.lasting.Add(-1) == 0 {
		w.Up()
	}
}
