package refusal

import "time"

const (
	// manyRefusals within advicePeriod lead to the advice, if a message has succeeded too. Without a success, the service
	// is down rather than at a limit.
	manyRefusals = 100
	advicePeriod = time.Minute
	// adviceLasts bridges the next period, so that a lasting limit has one notice.
	adviceLasts = 2 * advicePeriod
)

// advice notices a service that takes some messages, and refuses many others repeatedly.
type advice struct {
	periodEnds time.Time
	refusals   int  // in this period
	succeeded  bool // in this period
	until      time.Time
}

func (a *advice) noteSuccess() { a.succeeded = true }

// noteRefusal counts a repeated refusal.
func (a *advice) noteRefusal() {
	now := time.Now()
	if now.After(a.periodEnds) {
		a.periodEnds = now.Add(advicePeriod)
		a.refusals = 0
		a.succeeded = false
	}

	a.refusals++
	if a.refusals < manyRefusals || !a.succeeded {
		return
	}

	a.until = now.Add(adviceLasts)
}

func (a *advice) applies() bool { return time.Now().Before(a.until) }
