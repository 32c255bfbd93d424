package consumer

import (
	"context"
	"time"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/internal/request/brake"
	"rabbitonce/proxy/pipeline/internal/message"
)

// This file gathers the facts by which the brake lets go before the broker drops messages.

// minRoomToRely is the room, in messages, that a queue needs to rely on a replica whose state may be out of date.
const minRoomToRely = 100

// learnOfDrops takes a delivery as a sample of the messages that wait behind it. A copy from a wait queue has no
// expiration at the broker, although its original had one.
func (q *Source) learnOfDrops(d *broker.Delivery, expirationAtBroker string) {
	holds := q.Loop.Limiter.Holds
	q.Loop.Guard.LearnBodySize(len(d.Body))

	if expiration, ok := message.ParseExpiration(expirationAtBroker); ok {
		holds.NoteExpiration(expiration)
	}

	if d.Expiration != "" {
		q.withoutExpiration = 0
		return
	}

	q.withoutExpiration++
	if q.withoutExpiration == q.Cfg.Prefetch {
		holds.ForgetExpiration()
	}
}

// dropWatch checks the queue of one session while its brake is on.
type dropWatch struct {
	source  *Source
	session *Session

	ready    int  // as of the latest count
	relieved bool // as of the latest check
}

// watchDrops returns when ctx ends. It sleeps while the brake is off.
func (q *Source) watchDrops(ctx context.Context, s *Session) {
	holds := q.Loop.Limiter.Holds

	for {
		watch := dropWatch{source: q, session: s}
		for holds.Level() != brake.Off {
			holds.NoteCheck(watch.check(ctx))

			select {
			case <-ctx.Done():
				return
			case <-holds.CameOn(): // anew, after a success
			case <-time.After(brake.CheckInterval):
			}
		}

		select {
		case <-ctx.Done():
			return
		case <-holds.CameOn():
		}
	}
}

// check asks no server while the brake has nothing to hold, or about a queue that drops nothing.
func (w *dropWatch) check(ctx context.Context) brake.Check {
	q := w.source
	held := q.Waits.Count()
	hasDeliveries := held > 0 || q.Handlers.InFlight.Busy()

	if q.Loop.Limiter.Brake() == nil || !q.Loop.Limiter.Holds.QueueCanDrop() {
		q.Loop.Guard.LearnWaiting(0)
		return brake.Check{Relieved: w.relieved, HasBacklog: hasDeliveries}
	}

	before := w.ready
	w.count(ctx)
	q.Loop.Guard.LearnWaiting(int64(w.ready) + held)

	growth := min(max(w.ready-before, 0), before) // the first count shows a backlog, and no growth
	w.relieved = w.isRelieved(growth)

	// Beside another consumer, the few deliveries that wait here are no reason to send all later ones.
	hasBacklog := w.ready > 0 || hasDeliveries && !w.relieved
	return brake.Check{Relieved: w.relieved, HasBacklog: hasBacklog}
}

// count keeps the previous count if the broker gives none. The session reports what is wrong.
func (w *dropWatch) count(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, countTimeout)
	defer cancel()

	ready, _, err := w.session.Consumer.Count(ctx)
	if err == nil {
		w.ready = ready
	}
}

// isRelieved reports whether another consumer takes the messages that this replica leaves in the queue. growth is by
// how many the queue has grown since the previous check.
func (w *dropWatch) isRelieved(growth int) bool {
	q := w.source

	if q.canYield.Load() {
		return true
	}
	if q.Loop.Guard.Verdict().HasSingleActiveConsumer() { // a standby gets nothing
		return false
	}

	// The list of replicas lags, so two that meet the same bad messages rely on each other for some seconds.
	listMayLag := time.Since(q.Loop.Limiter.Holds.State().Since) < checksToBelieve*brakeCheckInterval
	if listMayLag && q.Loop.Guard.Room() <= int64(minRoomToRely+2*growth) {
		return false
	}

	others, known := q.Member.OtherConsumers()
	if !known { // the store is slow
		return w.relieved
	}
	return others.Healthy > 0
}
