package pipeline

import (
	"sync"
	"time"

	"rabbitonce/proxy/flow"
)

// retryLogPause is how long after a line about a failed attempt there is no other of the same queue.
const retryLogPause = 10 * time.Second

// retryLog bounds the lines about attempts that failed and are made again: a service that fails every request must not
// flood the log. The zero value is ready; it is safe for concurrent use.
type retryLog struct {
	mu     sync.Mutex
	latest time.Time // line
	silent int       // attempts since then, which had none
}

// admit tells whether an attempt that failed now has a line, and how many had none since the latest.
func (r *retryLog) admit(now time.Time) (silent int, admitted bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if now.Sub(r.latest) < retryLogPause {
		r.silent++
		return 0, false
	}
	silent = r.silent
	r.latest, r.silent = now, 0
	return silent, true
}

// logRetry tells of an attempt that failed and is made again after pause, or when the brake allows it.
func (q *Queue) logRetry(m *Message, attempt int, why flow.Failure, pause time.Duration) {
	now := time.Now()
	silent, admitted := q.retryLog.admit(now)
	if !admitted {
		return
	}
	q.Log.Info("an attempt failed, and is made again later", "id", m.logID(), "outcome", why.Outcome.String(), "status", why.Status, "attempt", attempt,
		"again_in", q.nextTry(now.Add(pause)).Sub(now).Round(time.Millisecond).String(), "others_since_last_line", silent)
}
