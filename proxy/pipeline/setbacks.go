package pipeline

import (
	"net/http"
	"time"

	"rabbitonce/forward"
	"rabbitonce/proxy/flow"
	"rabbitonce/proxy/status"
)

// wellDone tells the throttle of a message that ended done.
func (q *Queue) wellDone() {
	q.conflicts.Store(0)
	q.Hint.Store(nil)
	if q.Throttle.Succeeded() {
		q.Log.Info("a message ended done: going on as usual")
	}
}

// noteOutcome tells the throttle how a request ended, when it did not end done. A service that was not reached is no
// setback: the queue pauses for it.
func (q *Queue) noteOutcome(res forward.Result, began time.Time) {
	switch res.Outcome {
	case forward.Done, forward.Unreachable:
		return
	}
	if !paced(res) {
		q.setback(flow.Failure{Outcome: res.Outcome, Status: res.Status, Began: began})
	}
	if res.Status != http.StatusConflict || res.Outcome != forward.Defer {
		q.conflicts.Store(0)
		return
	}
	if q.conflicts.Add(1) == conflictsInARow {
		hint := flow.Failure{Outcome: res.Outcome, Status: res.Status}.Advice()
		q.Hint.Store(&hint)
		q.Log.Warn("the service has answered 409 several times in a row", "in_a_row", conflictsInARow, "hint", hint)
	}
}

// paced tells of a service that says when it is ready for more: that is its own brake, and dead-letters nothing.
func paced(res forward.Result) bool {
	return res.Outcome == forward.Defer &&
		(res.RetryAfter > 0 || res.Status == http.StatusTooManyRequests || res.Status == http.StatusServiceUnavailable)
}

// conflictsInARow is how many answers 409 make a hint.
const conflictsInARow = 3

// setback tells the throttle of a message that did not end done, and says so when it begins to brake.
func (q *Queue) setback(s flow.Failure) {
	if q.Throttle.Failed(s) {
		_, streak := q.Throttle.State()
		q.Log.Warn("messages in a row did not end done: going on with one at a time, with growing pauses, until one does",
			"in_a_row", streak, "last", s.String(), "hint", s.Advice(), "service", q.Service.Target())
	}
}

func (q *Queue) brakeStatus() *status.Brake {
	brake, streak := q.Throttle.State()
	if brake == nil {
		return nil
	}
	return &status.Brake{Since: brake.Since.UTC(), Next: brake.Until.UTC(), InARow: streak, Last: brake.Last.String(), Hint: brake.Last.Advice()}
}
