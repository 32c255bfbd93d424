package deadletters

import (
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/internal/failure"
	"rabbitonce/proxy/republish"
)

// isConflict reports whether another body has used the ID of l. The reason alone does not tell: the broker's dead letters have
// reasons of their own, and the other body may have come after l was dead-lettered.
func isConflict(l republish.DeadLetter, seen sighting) bool {
	anotherSucceeded := seen.in(dedup.StateDone) && !seen.isOf(l)
	return anotherSucceeded || is(l, dedup.ReasonConflict)
}

// explainConflict says what became of the other message, and how to decide.
func explainConflict(seen sighting) string {
	fate := "may have succeeded: its record is not available"
	switch {
	case seen.in(dedup.StateDone):
		fate = "succeeded at " + seen.Record.At.UTC().Format(time.RFC3339)
	case seen.in(dedup.StateDead):
		fate = "is a dead letter too"
	case seen.Found:
		fate = "is being processed"
	}

	return "a message with this ID and a different body " + fate +
		". One may be a resend or a correction of the other, so compare them in the service. " + failure.ConflictAdvice
}
