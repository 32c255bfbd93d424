package pipeline

import (
	"slices"

	"rabbitonce/dedup/advice"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/republish"
)

// learn takes a message in that was published, and says in the log what there is to advise when that changes. It is called by the
// session's goroutine.
func (q *Queue) learn(d *broker.Delivery) {
	if diedIn(q.cfg.Name, d.Headers) {
		return // and came back: no copy that the publisher sent
	}
	e := republish.Envelope(d)
	if !q.learner.Learn(&e) {
		return
	}
	a := q.learner.Advice()
	if q.advised == nil || q.advised.Verdict != a.Verdict || q.advised.Place != a.Place {
		q.advised = &a
		q.Log.Info("advice for DEDUP_ID_FROM", "verdict", a.Verdict.String(), "advice", a.Text)
	}
}

// diedIn tells whether a message was in a queue before and was dead-lettered there, as by a retry with a dead-letter exchange and an
// expiration (https://www.rabbitmq.com/docs/dlx#effects).
func diedIn(queue string, headers broker.Table) bool {
	deaths, _ := headers["x-death"].([]any)
	return slices.ContainsFunc(deaths, func(death any) bool {
		one, _ := death.(broker.Table)
		return one["queue"] == queue
	})
}

// advice is what /status shows; nil when nothing is observed.
func (q *Queue) advice() *advice.Advice {
	if q.learner == nil {
		return nil
	}
	a := q.learner.Advice()
	return &a
}
