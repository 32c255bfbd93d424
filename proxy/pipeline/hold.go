package pipeline

import (
	"context"
	"time"

	"rabbitonce/proxy/backoff"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/flow"
)

// An ordered queue keeps its session and its deliveries through pauses and outages. It could return them only by closing the channel,
// which a quorum queue counts towards the delivery limit of each.

// standbyInterval is how often a session that only holds its deliveries looks for a replica that could process them.
const standbyInterval = time.Second

// holdUntilResumed keeps an interrupted delivery and its ticket, and starts it again when the pause or the session ends.
func (q *Queue) holdUntilResumed(a arrival, m *message) {
	if m.span != nil {
		m.span.End()
	}
	a.expiry = m.expiry
	q.delayer.addWaiting(1)
	q.handlers.Go(func() {
		defer q.delayer.addWaiting(-1)
		withdraw := q.offerBody(m, q.cfg.Retry.Hold)
		select {
		case <-q.pause.Resumed():
		case <-a.drainCtx.Done():
		}
		withdraw()
		q.intake.add(a)
	})
}

// reportPauses shows pauses in the status, and marks them as drained, while the session stays open.
func (w *sessionWatch) reportPauses(ctx context.Context) {
	for {
		untilPause, cancel := w.q.pause.During(ctx)
		<-untilPause.Done()
		cancel()
		if ctx.Err() == nil {
			w.q.waitUntilResumed(ctx)
		}
		if ctx.Err() != nil {
			return
		}
		w.q.consumer.Up()
	}
}

// handOver ends a session that only holds its deliveries, if another replica may stand by and one more return is harmless. It also ends
// that of an auto-delete queue before the broker's consumer timeout would, which deletes the queue.
func (w *sessionWatch) handOver(ctx context.Context) {
	q, working := w.q, time.Now()
	for backoff.Sleep(ctx, standbyInterval) == nil {
		var cause error
		switch {
		case q.guard.OrderingRefusal() != nil && !q.order.isEmpty(): // a return would break the order
			continue
		case q.pause.IsPaused():
			cause = flow.ErrPaused
		case !q.idle():
			if working = time.Now(); q.hidesStandby() && !w.everDelivered.Load() {
				q.order.standby.announce(ctx)
			}
			continue
		case time.Since(working) < q.cfg.Retry.Hold:
			continue
		default:
			cause = errServiceDown
		}
		othersCanWork := q.pause.IsPaused() || !q.service.gate.IsOpen() // all replicas share the store
		if othersCanWork && w.mayHandOver(ctx) || time.Since(working) > config.LongestHold && q.broker.Bridge(ctx) {
			w.drain(cause)
		}
	}
}

func (w *sessionWatch) mayHandOver(ctx context.Context) bool {
	q := w.q
	if !q.mayReturn() {
		return false
	}
	if q.hidesStandby() && (q.order.isEmpty() || q.order.standby.exists(ctx)) {
		return true
	}
	_, consumers, err := w.consumer.Count(ctx)
	return err == nil && consumers > q.broker.OwnConsumers()
}

// mayReturn reports whether one more return of all held deliveries is harmless. The last ones are for restarts and crashes.
// It judges by the counts on the deliveries, because a policy that is unchecked can set a limit that the declaration denies.
func (q *Queue) mayReturn() bool {
	limits := q.limits()
	return limits.Unlimited() || q.order.nearLimit.Load() == 0 && limits.Returns > 2*broker.ReturnsLimit
}

// issueTicket puts a delivery of a session in line.
func (q *Queue) issueTicket(drainCtx context.Context, d *broker.Delivery) *ticket {
	t := q.order.join(q.orderingKey(d))
	t.sessionErr = drainCtx.Err
	if t.nearLimit = broker.DeliveryCount(d) >= broker.ReturnsLimit; t.nearLimit {
		q.order.nearLimit.Add(1)
	}
	return t
}
