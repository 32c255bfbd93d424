package delivery

import (
	"time"

	"rabbitonce/dedup"
	"rabbitonce/forward"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/pipeline/retry"
)

// Step is what the pipeline does next with a delivery. Its value appears in the log.
type Step string

// The steps.
const (
	StepPost       Step = "post"        // claimed: POST the message
	StepAck        Step = "ack"         // already done: ack
	StepWait       Step = "wait"        // claimed by another holder, or not due: claim again later
	StepRepublish  Step = "publish"     // already dead: publish the dead letter again, then ack
	StepDeadLetter Step = "dead-letter" // record `dead`, publish the dead letter, then ack
	StepConflict   Step = "refuse"      // same ID, another message: publish a dead letter, ack, and keep the record
	StepRetry      Step = "retry"       // record `waiting`, retry later
	StepSucceed    Step = "succeed"     // record `done`, then ack
	StepRelease    Step = "release"     // nothing was sent: release the claim
	StepLookup     Step = "lookup"      // claimed after an unknown outcome: ask the resolver first
	StepSearch     Step = "search"      // record `dead`, and publish the dead letter unless a search finds the work
)

// Decision is a step with its parameters.
type Decision struct {
	Step   Step
	Reason dedup.Reason // set for a dead letter; dedup/reason.go says how to add a reason
	Delay  retry.Delay  // set for a retry
	Exempt bool         // the unknown outcome is recorded like a deferral: see rules.exemptsUnknown
}

// recordedClass returns how the record counts the attempt that led to a retry.
func (d Decision) recordedClass() dedup.WaitClass {
	if d.Exempt {
		return dedup.WaitDeferred
	}
	return d.Delay.Class
}

// retryAfter returns the decision to retry after a delay.
func retryAfter(class dedup.WaitClass, delay time.Duration) Decision {
	return Decision{Step: StepRetry, Delay: retry.Delay{Class: class, Nominal: delay}}
}

// deadLetterFor returns the decision to dead-letter a message.
func deadLetterFor(reason dedup.Reason) Decision {
	return Decision{Step: StepDeadLetter, Reason: reason}
}

// rules holds what decisions depend on, besides the record and the answer.
type rules struct {
	// The queue's settings:
	retry      config.Retry
	onUnknown  forward.UnknownPolicy
	unknownMax int
	longWork   bool

	// Facts about one claim, set only with a provisional resolver:
	redriven     bool // the message is a redriven dead letter, whose record of an unknown outcome may have expired
	foundNotDone bool // the resolver has found the work not done
	rejections   int  // doubtful rejections in a row: see doubtful.go

	missesSearch bool  // see searchoff.go
	inDoubt      bool  // the message remembers an unknown outcome: see dataloss_record.go
	cause        Cause // how Outages has explained the answer
}

// rulesOf returns the rules that follow from a queue's settings alone.
func rulesOf(cfg *config.Queue) rules {
	return rules{
		retry:      cfg.Retry,
		onUnknown:  cfg.Forward.OnUnknown,
		unknownMax: cfg.Forward.UnknownMax,
		longWork:   cfg.Forward.LongWork(),
	}
}

// exemptsUnknown reports whether an unknown outcome is exempt from FORWARD_UNKNOWN_MAX and RETRY_MAX_ATTEMPTS. A page
// that answers in the service's place, or an outage that no probe can see, must not cause a dead letter before
// RETRY_MAX_AGE. The first always counts, because that flags the repeats.
func (r rules) exemptsUnknown(record dedup.Record) bool {
	maybeOutage := r.cause == CauseHidden || r.cause == CauseOtherPage
	return maybeOutage && record.Unknown > 0
}

// decideClaim decides what follows the store's answer to a claim.
func decideClaim(claim dedup.Claim, r rules) Decision {
	switch claim.Verdict {
	case dedup.Claimed:
		decision := decideGranted(claim.Record, r)
		if r.longWork && givesUpSilentJob(claim, decision.Step, r) {
			return deadLetterFor(dedup.ReasonUnknownOutcome)
		}
		return decision
	case dedup.Done:
		return Decision{Step: StepAck}
	case dedup.Dead:
		return Decision{Step: StepRepublish, Reason: claim.Record.Reason}
	case dedup.Conflict:
		return Decision{Step: StepConflict, Reason: dedup.ReasonConflict}
	default: // Busy and Waiting. An unexpected verdict also waits, because it must cause neither an ack nor a POST.
		return Decision{Step: StepWait}
	}
}

// decideGranted decides what follows a granted claim. The limits are checked here, before the POST, as well as after
// it, so that a message that crashes the process is not retried forever.
func decideGranted(record dedup.Record, r rules) Decision {
	mayBeDone := record.EverUnknown || r.redriven || r.inDoubt
	if mayBeDone && r.onUnknown.Asks() && !r.foundNotDone {
		return Decision{Step: StepLookup}
	}

	if r.foundNotDone && r.rejections >= rejectionsToGiveUp {
		return deadLetterFor(dedup.ReasonRejected)
	}

	// A redrive sets the count to 0, and so allows one more request. A lost record must not.
	lostDoubt := r.inDoubt && !record.EverUnknown
	repeatForbidden := (record.Unknown > 0 || lostDoubt) && r.onUnknown == forward.UnknownDeadLetter
	tooManyUnknown := record.Unknown > r.unknownMax && !r.foundNotDone // "not done" leaves no outcome in doubt
	if repeatForbidden || tooManyUnknown || r.missesSearch {
		return deadLetterFor(dedup.ReasonUnknownOutcome)
	}

	if countedAttempts(record) > r.retry.MaxAttempts {
		return deadLetterFor(dedup.ReasonAttemptsExhausted)
	}
	return Decision{Step: StepPost}
}

// givesUpSilentJob reports whether a claim has taken over a job that stopped reporting, and the limits forbid another
// POST. Such a job ends as a timeout does in decideUnknown. planned is the step that decideGranted has chosen.
func givesUpSilentJob(claim dedup.Claim, planned Step, r rules) bool {
	if planned == StepLookup { // a resolver is asked even past the limits
		return false
	}

	tookOverJob := claim.Record.Unknown > 0 && claim.Lease.TookOver()
	limitReached := planned != StepPost || age(claim) > r.retry.MaxAge
	return tookOverJob && limitReached
}

// DecideReport decides what follows a job's report. The decision is the same as for that answer to a POST.
func DecideReport(cfg *config.Queue, result forward.Result, record dedup.Record, now time.Time) Decision {
	return decideOutcome(result, record, now.Sub(record.FirstClaimed), rulesOf(cfg))
}

// decideOutcome decides what follows a POST. The record already counts this attempt.
func decideOutcome(result forward.Result, record dedup.Record, age time.Duration, r rules) Decision {
	tooOld := age > r.retry.MaxAge

	switch result.Outcome {
	case forward.Done:
		return Decision{Step: StepSucceed}
	case forward.Unreachable:
		return Decision{Step: StepRelease}
	case forward.Reject:
		return deadLetterFor(dedup.ReasonRejected)
	case forward.Defer:
		return decideDeferred(record, result.RetryAfter, age, r)
	case forward.Fail:
		return decideFailed(record, tooOld, r)
	default: // Unknown, and any unexpected outcome: see unknown.go
		if r.wouldAnswerAlike(result) {
			return deadLetterFor(dedup.ReasonUnknownOutcome)
		}
		return decideUnknown(record, tooOld, r)
	}
}

// decideDeferred decides what follows when the service asks for a later retry. Only the age of a message limits such
// retries. requestedDelay is the service's Retry-After, or 0.
func decideDeferred(record dedup.Record, requestedDelay, age time.Duration, r rules) Decision {
	if age > r.retry.MaxAge {
		return deadLetterFor(dedup.ReasonMaxAge)
	}

	if requestedDelay > 0 {
		decision := retryAfter(dedup.WaitDeferred, requestedDelay)
		decision.Delay.Requested = true
		return decision
	}

	deferrals := record.Deferred + 1 // the record does not count this deferral yet
	return retryAfter(dedup.WaitDeferred, retry.LongestDeferral(r.retry, deferrals, age))
}

// decideFailed decides what follows a failed POST: a retry, unless the message is out of attempts or too old.
func decideFailed(record dedup.Record, tooOld bool, r rules) Decision {
	attempts := countedAttempts(record)

	switch {
	case attempts >= r.retry.MaxAttempts:
		return deadLetterFor(dedup.ReasonAttemptsExhausted)
	case tooOld:
		return deadLetterFor(dedup.ReasonMaxAge)
	default:
		return retryAfter(dedup.WaitFailed, r.retry.Backoff.Step(attempts))
	}
}

// countedAttempts returns how many attempts count against RETRY_MAX_ATTEMPTS.
func countedAttempts(record dedup.Record) int { return record.Attempts - record.Deferred }

// age returns the time since the ID was first claimed, by the store's clock.
func age(claim dedup.Claim) time.Duration { return claim.Now.Sub(claim.Record.FirstClaimed) }
