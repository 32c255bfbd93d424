package consumer

import (
	"log/slog"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/broker/republish"
	"rabbitonce/proxy/pipeline/message"
	"rabbitonce/proxy/status/advice"
)

// Advisor learns in DEDUP_MODE=observe where the messages carry their IDs. A nil Advisor does nothing.
type Advisor struct {
	Queue   string
	Log     *slog.Logger
	Learner *advice.Learner
	logged  *advice.Advice // the advice that was logged last; owned by the session's goroutine
}

// learn examines a newly published message, and logs the advice when it changes.
func (a *Advisor) learn(d *broker.Delivery) {
	if a == nil || message.DeadLetteredFrom(a.Queue, d.Headers) {
		return
	}

	envelope := republish.Envelope(d)
	adviceIsDue := a.Learner.Learn(&envelope)
	if !adviceIsDue {
		return
	}

	latest := a.Advice()
	changed := a.logged == nil || a.logged.Verdict != latest.Verdict || a.logged.Place != latest.Place
	if changed {
		a.logged = latest
		a.Log.Info("advice for DEDUP_ID_FROM", "verdict", latest.Verdict.String(), "advice", latest.Text)
	}
}

// Advice returns the advice for DEDUP_ID_FROM from the messages so far. A nil Advisor returns nil.
func (a *Advisor) Advice() *advice.Advice {
	if a == nil {
		return nil
	}
	return new(a.Learner.Advice())
}
