package pipeline

import (
	"time"

	"rabbitonce/dedup"
	"rabbitonce/forward"
	"rabbitonce/proxy/config"
)

// step is what the pipeline does next with a delivery.
type step string

const (
	stepPost       step = "post"    // claimed: POST it
	stepAck        step = "ack"     // already done: ack
	stepWait       step = "wait"    // claimed by another holder, or not due: claim again later
	stepRepublish  step = "publish" // already dead: publish the dead letter again, then ack
	stepDeadLetter step = "bury"    // record `dead`, publish the dead letter, then ack
	stepConflict   step = "refuse"  // same ID, different body: publish a dead letter, ack, and leave the record alone
	stepRetry      step = "retry"   // record `waiting`, retry later
	stepSucceed    step = "succeed" // record `done`, then ack
	stepRelease    step = "release" // nothing was sent: release the claim
	stepLookup     step = "lookup"  // claimed after an unknown outcome: ask the service first
	stepFollow     step = "follow"  // a job may be running: leave the claim to its reports
)

// decision is a step with its parameters. The functions that return one are pure.
type decision struct {
	step      step
	reason    dedup.Reason    // of a dead letter
	class     dedup.WaitClass // of a retry
	delay     time.Duration   // of a retry, before jitter
	requested bool            // the service requested the delay, so it must not be shortened
}

// rules are the settings that decisions depend on.
type rules struct {
	retry      config.Retry
	onUnknown  forward.UnknownPolicy
	unknownMax int
	longWork   bool

	// With FORWARD_ON_UNKNOWN=table, about one claim:
	redriven bool // the record that showed an unknown outcome may have expired
	notDone  bool // the table has said so
}

func rulesOf(cfg *config.Queue) rules {
	return rules{retry: cfg.Retry, onUnknown: cfg.Forward.OnUnknown, unknownMax: cfg.Forward.UnknownMax, longWork: cfg.Forward.LongWork()}
}

// decideClaim decides what follows a claim.
func decideClaim(c dedup.Claim, r rules) decision {
	switch c.Verdict {
	case dedup.Claimed:
		d := decideGranted(c.Record, r)
		if r.longWork && d.step != stepLookup && c.Record.Unknown > 0 && c.Lease.TookOver() && (d.step != stepPost || age(c) > r.retry.MaxAge) {
			return decision{step: stepDeadLetter, reason: dedup.ReasonUnknownOutcome} // silence ends as a timeout does in decideUnknown
		}
		return d
	case dedup.Done:
		return decision{step: stepAck}
	case dedup.Dead:
		return decision{step: stepRepublish, reason: c.Record.Reason}
	case dedup.Conflict:
		return decision{step: stepConflict, reason: dedup.ReasonConflict}
	default: // Busy and Waiting. An unexpected verdict must neither ack nor POST, either.
		return decision{step: stepWait}
	}
}

// decideGranted checks the limits before the POST as well, so that a message that crashes the process is not retried forever.
func decideGranted(rec dedup.Record, r rules) decision {
	switch {
	case rec.EverUnknown && r.onUnknown == forward.UnknownLookup:
		return decision{step: stepLookup}
	case (rec.EverUnknown || r.redriven) && r.onUnknown == forward.UnknownTable && !r.notDone:
		return decision{step: stepLookup}
	case rec.Unknown > 0 && r.onUnknown == forward.UnknownDeadLetter, rec.Unknown > r.unknownMax && !r.notDone:
		return decision{step: stepDeadLetter, reason: dedup.ReasonUnknownOutcome}
	case countedAttempts(rec) > r.retry.MaxAttempts:
		return decision{step: stepDeadLetter, reason: dedup.ReasonAttemptsExhausted}
	}
	return decision{step: stepPost}
}

// decideOutcome decides what follows a POST. rec already includes this attempt.
func decideOutcome(res forward.Result, rec dedup.Record, age time.Duration, r rules) decision {
	if r.longWork && (res.Outcome == forward.Accepted || res.Outcome == forward.Unknown) { // a lost answer may have been "accepted"
		return decision{step: stepFollow}
	}
	tooOld := age > r.retry.MaxAge
	switch res.Outcome {
	case forward.Done:
		return decision{step: stepSucceed}
	case forward.Unreachable:
		return decision{step: stepRelease}
	case forward.Reject:
		return decision{step: stepDeadLetter, reason: dedup.ReasonRejected}
	case forward.Defer:
		switch {
		case tooOld:
			return decision{step: stepDeadLetter, reason: dedup.ReasonMaxAge}
		case res.RetryAfter > 0:
			return decision{step: stepRetry, class: dedup.WaitDeferred, delay: res.RetryAfter, requested: true}
		}
		return decision{step: stepRetry, class: dedup.WaitDeferred, delay: r.retry.Backoff.Step(rec.Deferred + 1)}
	case forward.Fail:
		switch {
		case countedAttempts(rec) >= r.retry.MaxAttempts:
			return decision{step: stepDeadLetter, reason: dedup.ReasonAttemptsExhausted}
		case tooOld:
			return decision{step: stepDeadLetter, reason: dedup.ReasonMaxAge}
		}
		return decision{step: stepRetry, class: dedup.WaitFailed, delay: r.retry.Backoff.Step(countedAttempts(rec))}
	default: // Unknown, and any unexpected outcome: see timeout.go
		return decideUnknown(rec, tooOld, r)
	}
}

// countedAttempts are those that count against RETRY_MAX_ATTEMPTS.
func countedAttempts(rec dedup.Record) int { return rec.Attempts - rec.Deferred }

// age is the time since the ID was first claimed, by the store's clock.
func age(c dedup.Claim) time.Duration { return c.Now.Sub(c.Record.FirstClaimed) }
