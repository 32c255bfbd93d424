package letter

import (
	"fmt"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/broker/republish"
	"rabbitonce/proxy/output/remedy"
	"rabbitonce/proxy/status/failure"
)

const unknownOutcomeNote = "the service may have processed them, so they carry " +
	"the header Delivery-Outcome-Unknown: true, unless their record was lost or forgotten"

const conflictNote = "they are not processed while the first message with their ID has a record, unless DEDUP_ID_FROM has changed. " +
	"If one returns, compare the two. " + failure.ConflictAdvice

// Cautions counts the messages that are put back, but may not be processed as the operator expects.
type Cautions struct {
	UnknownOutcome int
	RecordsExpired int // of UnknownOutcome
	Conflicts      int
	ByBroker       int
	HeadersLeftOut int
}

// Add counts a dead letter under each caution that applies. retention is DEDUP_RETENTION.
func (c *Cautions) Add(dead republish.DeadLetter, retention time.Duration) {
	if HasReason(dead, dedup.ReasonUnknownOutcome) {
		c.UnknownOutcome++
		if IsOlderThan(dead, dedup.UnknownRetention(retention)) {
			c.RecordsExpired++
		}
	}
	if HasReason(dead, dedup.ReasonConflict) {
		c.Conflicts++
	}
	if dead.ByBroker {
		c.ByBroker++
	}
	if dead.LeftOut {
		c.HeadersLeftOut++
	}
}

// Notes returns one line for each caution that applies.
func (c *Cautions) Notes(queue, envFile string) []string {
	var notes []string
	add := func(label string, count int, note string) {
		if count > 0 {
			notes = append(notes, fmt.Sprintf("%s: %d; %s", label, count, note))
		}
	}

	add("unknown outcome", c.UnknownOutcome, unknownOutcomeNote)
	add("of these, older than their records", c.RecordsExpired, "their retries lack that header")
	add("conflict", c.Conflicts, conflictNote)
	add("dead-lettered by the broker", c.ByBroker,
		"if one with an ID comes straight back, this says why: "+
			remedy.Command("inspect", []string{queue, "ID"}).WithEnvFile(envFile).String())
	add("missing headers that did not fit into the dead letter", c.HeadersLeftOut,
		"see "+republish.HeaderPrefix+"left-out")

	return notes
}
