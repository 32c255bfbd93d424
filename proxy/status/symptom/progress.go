package symptom

import (
	"fmt"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/forward"
	"rabbitonce/proxy/status/failure"
)

// longestRetryAfter is the limit to which package forward cuts a Retry-After. A task that is scheduled for later than
// that is deferred again and again.
const longestRetryAfter = time.Hour

// Progress says from when one message is late. It travels with the message through wait queues. The zero value belongs
// to a message of which no unsuccessful attempt is known.
//
// A rate limit and a scheduled task both answer with Retry-After. They differ when the named time has come: the task is
// accepted, and the rate limit refuses again. So the first Retry-After is a schedule, and later ones are refusals.
type Progress struct {
	since     time.Time // by the replicas' clocks; in the future while the message is scheduled
	attempts  int       // the requests that the record has counted
	deferrals int       // those of them that since takes into account
	timeNamed bool      // the service has named a time for the message
	unclaimed bool      // the latest attempt had no claim, so the store knows nothing about it
}

// IsTracked reports whether the message is known to be unfinished work.
func (p *Progress) IsTracked() bool { return !p.since.IsZero() }

// NoteRecord takes in the message's unfinished record, as the store had it at storeNow.
func (p *Progress) NoteRecord(record dedup.Record, storeNow time.Time) {
	now := time.Now()
	age := storeNow.Sub(record.FirstClaimed)
	if !p.IsTracked() {
		p.since = now.Add(-age)
	}

	// The answer to a duplicate, to another replica or in a job's report is not known here. It is taken for a schedule,
	// unless the record has more deferrals than a schedule needs.
	hasUnseenDeferral := record.Deferred > p.deferrals
	fitsASchedule := record.Deferred <= 1+int(age/longestRetryAfter)
	if hasUnseenDeferral && fitsASchedule {
		p.since = now
		if record.State == dedup.StateWaiting {
			p.since = now.Add(record.NotBefore.Sub(storeNow))
		}
	}
	if hasUnseenDeferral && !fitsASchedule { // the next Retry-After is not the first
		p.timeNamed = true
	}

	p.attempts = record.Attempts
	p.deferrals = record.Deferred
	p.unclaimed = false
}

// NoteClaim is NoteRecord for the answer to a claim. A granted claim is not an attempt yet, because it may be released.
func (p *Progress) NoteClaim(claim dedup.Claim) {
	p.NoteRecord(claim.Record, claim.Now)
	if claim.Verdict == dedup.Claimed {
		p.attempts--
	}
}

// NoteRequest takes in a request that began at sentAt under a claim, and has not succeeded.
func (p *Progress) NoteRequest(claim dedup.Claim, sentAt time.Time) {
	if !p.IsTracked() { // this was the first attempt
		p.since = sentAt
	}

	p.attempts = claim.Record.Attempts
	p.unclaimed = false
}

// NoteUnclaimed takes in an attempt without a claim, of a message that first arrived at firstSeen.
func (p *Progress) NoteUnclaimed(firstSeen time.Time) {
	if !p.IsTracked() {
		p.since = firstSeen
	}
	p.unclaimed = true
}

// NoteRetry takes in an answer that leads to a retry, which the record counts as class. It reports whether the answer
// is a refusal: a deferral that is no schedule.
func (p *Progress) NoteRetry(result forward.Result, class dedup.WaitClass) (refused bool) {
	if class == dedup.WaitDeferred {
		p.deferrals++
	}

	isFarAhead := result.RetryAfter >= longestRetryAfter
	isSchedule := failure.OfRequest(result).Scheduled && (isFarAhead || !p.timeNamed)
	if !isSchedule {
		return result.Outcome == forward.Defer
	}

	p.since = time.Now().Add(result.RetryAfter)
	p.timeNamed = !isFarAhead
	return false
}

// Encode returns the text of a header. It names firstSeen, the message's first arrival, which every redrive changes: a
// stored dead letter may still have the header.
func (p *Progress) Encode(firstSeen time.Time) string {
	return fmt.Sprint(firstSeen.UnixMilli(), p.since.UnixMilli(), p.attempts, p.deferrals, p.timeNamed, p.unclaimed)
}

// DecodeProgress undoes Encode. It returns the zero value for a text that is unreadable, or from before a redrive.
func DecodeProgress(text string, firstSeen time.Time) Progress {
	var p Progress
	var firstSeenMillis, sinceMillis int64

	_, err := fmt.Sscan(text, &firstSeenMillis, &sinceMillis, &p.attempts, &p.deferrals, &p.timeNamed, &p.unclaimed)
	if err != nil || firstSeenMillis != firstSeen.UnixMilli() {
		return Progress{}
	}

	p.since = time.UnixMilli(sinceMillis)
	return p
}
