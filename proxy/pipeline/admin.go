package pipeline

import (
	"rabbitonce/proxy/status"
)

// pause halts the queue for a reason.
func (q *Queue) Pause(r status.PauseReason) {
	if q.Halt.Begin(r) {
		q.Log.Info("paused", "why", r.String())
	}
}

// resume takes reasons away.
func (q *Queue) Resume(reasons ...status.PauseReason) {
	for _, r := range q.Halt.End(reasons...) {
		q.Log.Info("resumed", "why", r.String())
	}
}
