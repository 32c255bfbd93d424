package deadletters

import (
	"fmt"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/internal/failure"
	"rabbitonce/proxy/republish"
)

// retryCautions counts retried dead letters that may not fare as the operator expects.
type retryCautions struct{ unknown, expired, conflicts, byBroker int }

func (c *retryCautions) add(l republish.DeadLetter, retention time.Duration) {
	switch {
	case is(l, dedup.ReasonUnknownOutcome) && isOlder(l, retention):
		c.expired++
	case is(l, dedup.ReasonUnknownOutcome):
		c.unknown++
	case is(l, dedup.ReasonConflict):
		c.conflicts++
	case l.ByBroker:
		c.byBroker++
	}
}

func (c *retryCautions) notes(queue string) (notes []string) {
	note := func(n int, text string) {
		if n > 0 {
			notes = append(notes, fmt.Sprintf("%d %s", n, text))
		}
	}
	note(c.unknown, "had an unknown outcome: the next request has Delivery-Outcome-Unknown: true, unless the record was forgotten")
	note(c.expired, "had an unknown outcome and a record that has expired: the next request is not flagged")
	note(c.conflicts, "had a conflict, and will have it again while the first record exists: compare such a message with the first. "+
		failure.ConflictAdvice)
	note(c.byBroker, "came from the broker, without a dead-id: one whose record is dead returns until you run "+
		answer.Command("forget", []string{queue, "ID"})+", and a conflict returns while the first record exists")
	return notes
}

func is(l republish.DeadLetter, reason dedup.Reason) bool { return l.Reason == reason.String() }

func isOlder(l republish.DeadLetter, age time.Duration) bool {
	return !l.DeadAt.IsZero() && time.Since(l.DeadAt) > age
}
