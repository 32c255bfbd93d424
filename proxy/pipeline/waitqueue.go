package pipeline

import (
	"context"
	"fmt"
	"time"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/broker/publish"
	"rabbitonce/proxy/republish"
)

// A message that has to wait for longer than RETRY_HOLD does not stay here unacknowledged, where it would take up a
// place of the prefetch, run into the broker's acknowledgement timeout and come back with a higher delivery count: a
// copy is published to a wait queue, confirmed, and then the delivery is acknowledged. The wait queue has a
// time-to-live and dead-letters back to the source queue. When the message is due is in the record, not in the queue:
// one that comes back too early waits for the rest.

// waitStep is the time-to-live of the wait queue for a pause: the longest step that is not longer. A message whose
// pause is longer than every step goes through a wait queue more than once. ok is false when every step is longer: the
// message waits here, or it would come late. RETRY_HOLD is no such step: it can be so short that a message would come
// round all the time.
func (q *Queue) waitStep(pause time.Duration) (step time.Duration, ok bool) {
	for _, s := range q.waitSteps {
		if s > q.cfg.Retry.Hold && s <= pause {
			step, ok = s, true
		}
	}
	return step, ok
}

// parkPatience bounds the try to park a message whose wait is not over: it can wait here as well.
const parkPatience = publish.SettlingTime + 3*time.Second

var errParkTooSlow = fmt.Errorf("no confirm within %v", parkPatience)

// parkFor moves a message to the wait queue for a pause, if there is one and it can be done soon.
func (q *Queue) parkFor(hold context.Context, m *Message, pause time.Duration) bool {
	step, ok := q.waitStep(pause)
	return ok && q.parkSoon(hold, m, step)
}

// parkSoon moves a message to the wait queue of a step unless that would take long.
func (q *Queue) parkSoon(hold context.Context, m *Message, step time.Duration) bool {
	if hold.Err() != nil || q.Publisher.IsBlocked() || !q.Parking.mayTry() {
		return false
	}
	ctx, cancel := context.WithTimeoutCause(hold, parkPatience, errParkTooSlow)
	defer cancel()
	return q.park(ctx, m, step)
}

// park moves a message to a wait queue; the caller acknowledges the delivery then. False means that it could not be
// published.
func (q *Queue) park(ctx context.Context, m *Message, step time.Duration) bool {
	if q.lanes != nil {
		return false // it would lose its place in line
	}
	sent := republish.DelayedCopy(m.Delivery, m.seen)
	if m.lookups > 0 {
		sent.Headers[republish.LookupsHeader] = int64(m.lookups)
	}
	if republish.TableSize(sent.Headers) > q.Publisher.HeaderRoom() {
		return false // the next attempt needs its headers whole
	}
	err := q.Publisher.Publish(ctx, broker.WaitQueue(q.cfg.Name, step), sent)
	switch {
	case err == nil:
		q.Parking.succeeded()
	default:
		q.Parking.failed(err)
	}
	return err == nil
}
