package consumer

import (
	"context"
	"time"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/internal/request/brake"
	"rabbitonce/proxy/pipeline/internal/message"
)

// This file gathers the facts by which the brake lets go before the broker drops messages.

// learnOfDrops takes a delivery as a sample of the messages that wait behind it. Call it before message.Restore, which
// brings back an expiration on which the broker does not act.
func (q *Source) learnOfDrops(d *broker.Delivery) {
	q.Loop.Guard.LearnBodySize(len(d.Body))

	if expiration, ok := message.ExpirationOf(d); ok {
		q.Loop.Limiter.Holds.NoteExpiration(expiration)
	}
}

// checkDrops finds out how full a braked queue is, and whether others take its messages. It asks no server while the
// brake has nothing to hold, or about a queue that drops nothing.
func (q *Source) checkDrops(ctx context.Context, s *Session) {
	guard := q.Loop.Guard
	holds := q.Loop.Limiter.Holds

	if !q.isBraking() || !holds.QueueCanDrop() {
		guard.LearnReady(0) // an old count must not make the next brake let go
		return
	}

	holds.SetRelieved(q.isRelieved())

	if !guard.CanFillUp() {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, countTimeout)
	defer cancel()

	ready, _, err := s.Consumer.Count(ctx)
	if err == nil { // otherwise the session reports what is wrong
		guard.LearnReady(ready)
	}
}

func (q *Source) isBraking() bool {
	return q.Loop.Limiter.Holds.Level() != brake.Off && q.Loop.Limiter.Brake() != nil
}

// isRelieved reports whether another consumer takes the messages that this replica leaves in the queue.
func (q *Source) isRelieved() bool {
	if q.peers.working { // this replica yields to it
		return true
	}

	if q.Loop.Guard.Verdict().HasSingleActiveConsumer() { // a standby gets nothing
		return false
	}

	// The list of replicas lags. Two that meet the same bad messages would each rely on the other.
	brakedFor := time.Since(q.Loop.Limiter.Holds.State().Since)
	if brakedFor < checksToBelieve*brakeCheckInterval {
		return false
	}

	others, known := q.Member.OtherConsumers()
	return known && others.Healthy > 0
}
