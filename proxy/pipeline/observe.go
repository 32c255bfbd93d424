package pipeline

import (
	"context"
	"log/slog"
	"slices"

	"rabbitonce/dedup"
	"rabbitonce/dedup/advice"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/republish"
)

// observe counts a message that the verdict would have stopped, and releases a claim that would not have led to a POST.
func (q *Queue) observe(abortCtx context.Context, m *message, claim dedup.Claim) {
	if claim.Lease != nil {
		q.recorder.release(abortCtx, claim.Lease)
	}
	kinds := map[dedup.Verdict]duplicateKind{
		dedup.Done: duplicateDone, dedup.Busy: duplicateBusy, dedup.Waiting: duplicateWaiting,
		dedup.Dead: duplicateDead, dedup.Conflict: duplicateConflict,
	}
	if kind, ok := kinds[claim.Verdict]; ok && q.journal.countDuplicateOnce(m, kind) {
		q.log.Debug("observed a duplicate", "id", m.logID(), "kind", kind.String())
	}
}

// advisor learns in DEDUP_MODE=observe where the messages carry their IDs.
type advisor struct {
	queue   string
	log     *slog.Logger
	learner *advice.Learner
	logged  *advice.Advice // owned by the session's goroutine
}

// learn examines a newly published message, and logs the advice when it changes.
func (a *advisor) learn(d *broker.Delivery) {
	if deadLetteredFrom(a.queue, d.Headers) || !a.learner.Learn(new(republish.Envelope(d))) {
		return
	}
	if latest := a.advice(); a.logged == nil || a.logged.Verdict != latest.Verdict || a.logged.Place != latest.Place {
		a.logged = latest
		a.log.Info("advice for DEDUP_ID_FROM", "verdict", latest.Verdict.String(), "advice", latest.Text)
	}
}

func (a *advisor) advice() *advice.Advice {
	if a == nil {
		return nil
	}
	return new(a.learner.Advice())
}

// deadLetteredFrom reports whether the message has come back to the queue through a dead-letter exchange, as in a retry loop
// (https://www.rabbitmq.com/docs/dlx#effects). Such a message is no duplicate sent by the publisher.
func deadLetteredFrom(queue string, headers broker.Table) bool {
	deaths, _ := headers["x-death"].([]any)
	return slices.ContainsFunc(deaths, func(death any) bool {
		entry, _ := death.(broker.Table)
		return entry["queue"] == queue
	})
}
