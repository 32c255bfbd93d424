package failure

import "rabbitonce/dedup"

// ConflictAdvice follows a sentence about two different messages that have one ID. Only the operator can tell a resend
// from another event, and a new ID passes every duplicate check.
const ConflictAdvice = "If both are the same event, discard the dead letter: a new ID would repeat the work. " +
	"Otherwise send it under a new ID"

// ConflictSent is the reason of a dead letter that is only a copy: DEDUP_MODE=observe has sent the conflict, and the
// service has answered with a success. It is no dedup.Reason, because no record has it.
const ConflictSent = "conflict-sent"

// ConflictSentAdvice follows a sentence about such a copy.
const ConflictSentAdvice = "If your service stores keys, it has skipped this message: " +
	"if it is another event, correct DEDUP_ID_FROM and retry it. Otherwise discard it: a retry would repeat the work"

// ReasonName returns the reason that a dead letter states. status is that of the last response, which a conflict has
// only if it was sent.
func ReasonName(reason dedup.Reason, status int) string {
	if reason == dedup.ReasonConflict && status != 0 {
		return ConflictSent
	}
	return reason.String()
}
