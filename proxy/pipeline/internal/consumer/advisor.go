package consumer

import (
	"log/slog"

	"rabbitonce/dedup/advice"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/pipeline/internal/message"
	"rabbitonce/proxy/republish"
)

// Advisor learns in DEDUP_MODE=observe where the messages carry their IDs. A nil Advisor does nothing.
type Advisor struct {
	Queue   string
	Log     *slog.Logger
	Learner *advice.Learner
	logged  *advice.Advice // owned by the session's goroutine
}

// learn examines a newly published message, and logs the advice when it changes.
func (a *Advisor) learn(d *broker.Delivery) {
	if a == nil || message.DeadLetteredFrom(a.Queue, d.Headers) || !a.Learner.Learn(new(republish.Envelope(d))) {
		return
	}
	if latest := a.Advice(); a.logged == nil || a.logged.Verdict != latest.Verdict || a.logged.Place != latest.Place {
		a.logged = latest
		a.Log.Info("advice for DEDUP_ID_FROM", "verdict", latest.Verdict.String(), "advice", latest.Text)
	}
}

// Advice returns what has been learnt so far.
func (a *Advisor) Advice() *advice.Advice {
	if a == nil {
		return nil
	}
	return new(a.Learner.Advice())
}
