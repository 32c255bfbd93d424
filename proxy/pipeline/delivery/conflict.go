package delivery

import (
	"rabbitonce/dedup"
	"rabbitonce/proxy/broker/republish"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/pipeline/message"
	"rabbitonce/proxy/status/failure"
)

// A conflict is a message whose ID another message has used. The store finds another body (dedup/protocol.go), and
// compareKind another routing key or type. observe.go has the conflicts of DEDUP_MODE=observe.

func detectsConflicts(cfg *config.Queue) bool {
	return cfg.Dedup.OnConflict == dedup.ConflictDeadletter
}

// compareKind turns the verdict on a duplicate into a conflict, if the done record is that of another event. Records in
// other states have no kind, and no message is skipped because of them.
func (a *Attempt) compareKind() {
	compares := detectsConflicts(a.deliverer.Cfg) || a.Message.IsCorrection() // a correction is no duplicate of its original

	if a.Claim.Verdict == dedup.Done && compares && !a.Message.Matches(a.Claim.Record) {
		a.Claim.Verdict = dedup.Conflict
	}
}

// deadLetterConflict dead-letters a conflict. The record belongs to the earlier message, and stays as it is.
func (a *Attempt) deadLetterConflict(reason dedup.Reason) message.Next {
	d := a.deliverer
	other := a.Claim.Record

	// A conflict of kind follows a success with its own body, so the queue works. If it counted towards the brake, a
	// run of such events would stop all others.
	if other.Fingerprint != a.Message.Fingerprint {
		a.slot.RecordFailure(failure.Failure{Kind: failure.Unsent, Reason: dedup.ReasonConflict})
	}
	a.releaseSlots()
	d.Telemetry.Conflict(a.Message, other)

	return d.DeadLetters.Publish(a.DrainCtx, a.Message, message.DeadLetter{
		Reason:    reason,
		Attempts:  other.Attempts,
		FirstSeen: other.FirstClaimed,
		Problem:   failure.WithAdvice(describeConflict(a.Message, other), failure.ConflictAdvice),
	})
}

// describeConflict begins the error of a conflict's dead letter.
func describeConflict(m *message.Message, other dedup.Record) string {
	if other.Fingerprint != m.Fingerprint {
		return "this message ID was already used with a different body"
	}

	// The dead-letter tools show the first key, so the text names any other key that has counted.
	const otherKind = "this message ID was already used with the same body, but another routing key or type"
	exchange, key := republish.LastNamedRoute(m.Delivery)

	switch {
	case exchange != "" && key == "":
		return otherKind + ". Its key is empty, so the name of its exchange counts"
	case key != "" && key != republish.FirstKey(m.Delivery):
		return otherKind + ". It came under another key than the first one in its headers, as a retry or with copied headers"
	default:
		return otherKind
	}
}
