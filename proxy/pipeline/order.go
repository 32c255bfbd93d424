package pipeline

import (
	"context"
	"time"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/broker/session"
	"rabbitonce/proxy/republish"
)

// lane names the line in which a delivery stands: one for the queue, or one for each key. Deliveries without a key
// share one line, whose name no key can have. The delivery is
// restored by now, since a key may be made of what it was when it was published.
func (q *Queue) lane(d *broker.Delivery) string {
	if q.cfg.Ordering.Strict() {
		return ""
	}
	key, _ := q.cfg.Ordering.Keys.Identify(republish.Envelope(d))
	return key.Value // never empty when there is one
}

// begin has a delivery handled. It is called by the session's goroutine, in the order of the deliveries: a place in line that
// the handler's goroutine took would be a matter of chance.
func (q *Queue) begin(work, hold context.Context, s *session.Session, d *broker.Delivery) {
	seen, again := q.restore(d)
	if q.learner != nil && !again {
		q.learn(d)
	}
	var p *place
	if q.lanes != nil {
		p = q.lanes.join(q.lane(d))
	}
	q.intake.add(arrival{work: work, hold: hold, session: s, delivery: d, at: time.Now(), seen: seen, place: p})
}

// awaitTurn waits until every delivery before this one is settled for good. The error means that hold ended: what has
// not begun by then begins no more, or it could overtake what is on its way back to the queue.
func (q *Queue) awaitTurn(hold context.Context, m *Message) error {
	if m.place == nil {
		return nil
	}
	q.entered(m)
	q.held(1)
	defer q.held(-1)
	select {
	case <-m.place.turn:
	case <-hold.Done():
	}
	if hold.Err() != nil {
		return context.Cause(hold)
	}
	return nil
}
