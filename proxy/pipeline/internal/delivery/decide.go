package delivery

import (
	"time"

	"rabbitonce/dedup"
	"rabbitonce/forward"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/pipeline/internal/retry"
)

// Step is what the pipeline does next with a delivery.
type Step string

// The steps.
const (
	StepPost       Step = "post"        // claimed: POST it
	StepAck        Step = "ack"         // already done: ack
	StepWait       Step = "wait"        // claimed by another holder, or not due: claim again later
	StepRepublish  Step = "publish"     // already dead: publish the dead letter again, then ack
	StepDeadLetter Step = "dead-letter" // record `dead`, publish the dead letter, then ack
	StepConflict   Step = "refuse"      // same ID, different body: publish a dead letter, ack, and leave the record alone
	StepRetry      Step = "retry"       // record `waiting`, retry later
	StepSucceed    Step = "succeed"     // record `done`, then ack
	StepRelease    Step = "release"     // nothing was sent: release the claim
	StepLookup     Step = "lookup"      // claimed after an unknown outcome: ask the service first
)

// Decision is a step with its parameters.
type Decision struct {
	Step   Step
	Reason dedup.Reason // of a dead letter
	Delay  retry.Delay  // of a retry
	Spared bool         // an unknown outcome is recorded like a deferral: see rules.spares
}

// recordedClass is how a retry is counted.
func (d Decision) recordedClass() dedup.WaitClass {
	if d.Spared {
		return dedup.WaitDeferred
	}
	return d.Delay.Class
}

func retryAfter(class dedup.WaitClass, delay time.Duration) Decision {
	return Decision{Step: StepRetry, Delay: retry.Delay{Class: class, Nominal: delay}}
}

// rules are the settings that decisions depend on.
type rules struct {
	retry      config.Retry
	onUnknown  forward.UnknownPolicy
	unknownMax int
	longWork   bool

	// About one claim, with a provisional resolver:
	redriven bool // the message is a redriven dead letter, whose record of an unknown outcome may have expired
	notDone  bool // the resolver has found the work not done

	cause Cause // of the answer
}

// spares reports whether an unknown outcome is exempt from FORWARD_UNKNOWN_MAX and RETRY_MAX_ATTEMPTS, so that neither a stranger's page
// nor an outage that no probe sees makes a dead letter before RETRY_MAX_AGE. The first one always counts, because that count is what
// flags the repeats.
func (r rules) spares(rec dedup.Record) bool {
	return rec.Unknown > 0 && (r.cause == CauseHidden || r.cause == CauseStranger)
}

func rulesOf(cfg *config.Queue) rules {
	return rules{retry: cfg.Retry, onUnknown: cfg.Forward.OnUnknown, unknownMax: cfg.Forward.UnknownMax, longWork: cfg.Forward.LongWork()}
}

// decideClaim decides what follows a claim.
func decideClaim(c dedup.Claim, r rules) Decision {
	switch c.Verdict {
	case dedup.Claimed:
		d := decideGranted(c.Record, r)
		if r.longWork && d.Step != StepLookup && c.Record.Unknown > 0 && c.Lease.TookOver() && (d.Step != StepPost || age(c) > r.retry.MaxAge) {
			return Decision{Step: StepDeadLetter, Reason: dedup.ReasonUnknownOutcome} // silence ends as a timeout does in decideUnknown
		}
		return d
	case dedup.Done:
		return Decision{Step: StepAck}
	case dedup.Dead:
		return Decision{Step: StepRepublish, Reason: c.Record.Reason}
	case dedup.Conflict:
		return Decision{Step: StepConflict, Reason: dedup.ReasonConflict}
	default: // Busy and Waiting. An unexpected verdict must neither ack nor POST, either.
		return Decision{Step: StepWait}
	}
}

// decideGranted checks the limits before the POST as well, so that a message that crashes the process is not retried forever.
func decideGranted(rec dedup.Record, r rules) Decision {
	switch {
	case (rec.EverUnknown || r.redriven) && r.onUnknown.Asks() && !r.notDone:
		return Decision{Step: StepLookup}
	case rec.Unknown > 0 && r.onUnknown == forward.UnknownDeadLetter, rec.Unknown > r.unknownMax && !r.notDone:
		return Decision{Step: StepDeadLetter, Reason: dedup.ReasonUnknownOutcome}
	case countedAttempts(rec) > r.retry.MaxAttempts:
		return Decision{Step: StepDeadLetter, Reason: dedup.ReasonAttemptsExhausted}
	}
	return Decision{Step: StepPost}
}

// DecideReport decides what follows a job's report, as it would follow the same answer to a POST.
func DecideReport(cfg *config.Queue, res forward.Result, rec dedup.Record, now time.Time) Decision {
	return decideOutcome(res, rec, now.Sub(rec.FirstClaimed), rulesOf(cfg))
}

// decideOutcome decides what follows a POST. rec already includes this attempt.
func decideOutcome(res forward.Result, rec dedup.Record, age time.Duration, r rules) Decision {
	tooOld := age > r.retry.MaxAge
	switch res.Outcome {
	case forward.Done:
		return Decision{Step: StepSucceed}
	case forward.Unreachable:
		return Decision{Step: StepRelease}
	case forward.Reject:
		return Decision{Step: StepDeadLetter, Reason: dedup.ReasonRejected}
	case forward.Defer:
		switch {
		case tooOld:
			return Decision{Step: StepDeadLetter, Reason: dedup.ReasonMaxAge}
		case res.RetryAfter > 0:
			return Decision{Step: StepRetry, Delay: retry.Delay{Class: dedup.WaitDeferred, Nominal: res.RetryAfter, Requested: true}}
		}
		return retryAfter(dedup.WaitDeferred, r.retry.Backoff.Step(rec.Deferred+1))
	case forward.Fail:
		switch {
		case countedAttempts(rec) >= r.retry.MaxAttempts:
			return Decision{Step: StepDeadLetter, Reason: dedup.ReasonAttemptsExhausted}
		case tooOld:
			return Decision{Step: StepDeadLetter, Reason: dedup.ReasonMaxAge}
		}
		return retryAfter(dedup.WaitFailed, r.retry.Backoff.Step(countedAttempts(rec)))
	default: // Unknown, and any unexpected outcome: see timeout_and_lookup.go
		return decideUnknown(rec, tooOld, r)
	}
}

// countedAttempts are those that count against RETRY_MAX_ATTEMPTS.
func countedAttempts(rec dedup.Record) int { return rec.Attempts - rec.Deferred }

// age is the time since the ID was first claimed, by the store's clock.
func age(c dedup.Claim) time.Duration { return c.Now.Sub(c.Record.FirstClaimed) }
