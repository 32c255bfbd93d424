package pipeline

import (
	"context"
	"slices"
	"sync"
	"time"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/broker/session"
	"rabbitonce/proxy/flow"
)

// A handler is "entering" while it waits for its first worker slot. One that waits for anything else must not hold up the backlog,
// which has no goroutines because every garbage collection would scan their stacks. Call markEntered before any new wait.
const (
	minEntering = 8  // below this, new goroutines are started for the backlog
	maxEntering = 64 // below this, finished handlers take from the backlog: enough that a free slot never waits for a handler
)

// arrival is a delivery that has no handler yet.
type arrival struct {
	abortCtx, drainCtx  context.Context //nolint:containedctx // passed on to the handler's goroutine
	session             *session.Session
	delivery            *broker.Delivery
	received, firstSeen time.Time
	ticket              *ticket
	expiry              expiry
	inWorkQueue         bool
}

// receive runs in the session's goroutine, so that tickets are issued in the order of delivery.
func (q *Queue) receive(abortCtx, drainCtx context.Context, s *session.Session, d *broker.Delivery) {
	expiry := expiryOf(d, q.limits().MessageTTL)
	firstSeen, seenBefore := q.restore(d)
	if q.journal.advisor != nil && !seenBefore {
		q.journal.advisor.learn(d)
	}
	var t *ticket
	if q.order != nil {
		t = q.issueTicket(drainCtx, d)
	}
	q.intake.add(arrival{
		abortCtx: abortCtx, drainCtx: drainCtx, session: s, delivery: d, received: time.Now(), firstSeen: firstSeen, ticket: t, expiry: expiry,
	})
}

// intake starts handlers in order of arrival. Most of a prefetch only waits for a worker slot, and does so in the backlog: a
// goroutine for each delivery would have a stack to grow, and to scan in every garbage collection.
type intake struct {
	handle     func(arrival)
	start      func(func()) // starts a goroutine
	addWaiting func(int64)

	mu       sync.Mutex
	backlog  []arrival // begins at next
	next     int
	entering int
}

func newIntake(handle func(arrival), start func(func()), addWaiting func(int64)) *intake {
	return &intake{handle: handle, start: start, addWaiting: addWaiting}
}

func (i *intake) add(a arrival) {
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.next > len(i.backlog)/2 {
		i.backlog, i.next = slices.Delete(i.backlog, 0, i.next), 0
	}
	i.backlog = append(i.backlog, a)
	i.addWaiting(1)
	i.startHandlersLocked()
}

// markEntered records that m no longer waits for its first slot. Further calls do nothing.
func (i *intake) markEntered(m *message) {
	if !m.entering {
		return
	}
	m.entering = false
	i.mu.Lock()
	defer i.mu.Unlock()
	i.entering--
	i.startHandlersLocked()
}

// startHandlersLocked keeps the backlog moving, also after its session has ended: that ends every wait of an entering handler.
func (i *intake) startHandlersLocked() {
	for i.entering < minEntering && i.next < len(i.backlog) {
		a := i.popLocked()
		i.start(func() {
			for ok := true; ok; a, ok = i.pop() {
				i.handle(a)
			}
		})
	}
}

func (i *intake) pop() (arrival, bool) {
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.entering >= maxEntering || i.next == len(i.backlog) {
		return arrival{}, false
	}
	return i.popLocked(), true
}

func (i *intake) popLocked() arrival {
	a := i.backlog[i.next]
	i.backlog[i.next] = arrival{} // do not keep the message alive
	i.next++
	i.entering++
	i.addWaiting(-1)
	return a
}

// handlerGroup tracks a queue's goroutines. Shutdown waits for all of them. A pause waits only for those that hold a delivery, and
// not for background writes, which are started with Go.
type handlerGroup struct {
	sync.WaitGroup
	inFlight flow.InFlight
}

func (g *handlerGroup) start(handler func()) {
	g.enter()
	go func() {
		defer g.leave()
		handler()
	}()
}

func (g *handlerGroup) enter() {
	g.inFlight.Enter()
	g.Add(1)
}

func (g *handlerGroup) leave() {
	g.inFlight.Leave()
	g.Done()
}
