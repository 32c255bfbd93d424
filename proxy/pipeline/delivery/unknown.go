package delivery

import (
	"rabbitonce/dedup"
	"rabbitonce/forward"
)

// A request has no complete answer if it exceeds FORWARD_TIMEOUT, loses its connection or its lease, gets a 502 or 504,
// or is cut off at shutdown. The service may have done the work, so the outcome is unknown, not failed. So is that of a
// late error, of a success that looks like an error, and by default of a 500. It is logged as a
// warning, recorded, and counted as an attempt and towards the brake. Then FORWARD_ON_UNKNOWN applies:
//
//   - deadletter, the default: dead-letter at once. The record is kept, so no duplicate is POSTed either.
//   - retry: POST again with Delivery-Outcome-Unknown: true. Past FORWARD_UNKNOWN_MAX, RETRY_MAX_ATTEMPTS or
//     RETRY_MAX_AGE the message is dead-lettered instead, and so it is after a false success (wouldAnswerAlike).
//   - lookup, table: the next attempt asks the Resolver first (Attempt.lookUp). A message without a claim is dead-lettered.
//
// The next attempt starts after a step of RETRY_BACKOFF, and never before the deadline of the earlier request
// (retry/delay.go). With a search, a slow request has its own rules (slowrequest.go). After a crash the next claim finds
// the expired lease, and decideGranted applies the same policy.
// With long work, an unknown outcome after which a job may run is handled like a crash, after FORWARD_SILENCE.

// decideUnknown decides whether a request with an unknown outcome is followed by another attempt or by a dead letter.
// The record already counts this attempt, but not its outcome.
func decideUnknown(record dedup.Record, tooOld bool, r rules) Decision {
	if r.exemptsUnknown(record) && !tooOld {
		// The outcome may be due to an outage, so it is recorded as a deferral and uses up no attempt.
		earlierRetries := record.Deferred + 1 // the first was not recorded as a deferral
		backoffStep := earlierRetries + 1
		decision := retryAfter(dedup.WaitUnknown, r.retry.Backoff.Step(backoffStep))
		decision.Exempt = true
		return decision
	}

	if r.onUnknown == forward.UnknownDeadLetter {
		return deadLetterFor(dedup.ReasonUnknownOutcome)
	}

	getsExtraAttempt := r.cause == CauseOtherPage // a page has answered in the service's place: see extra_attempt.go
	lastAttempt := countedAttempts(record) >= r.retry.MaxAttempts && !getsExtraAttempt
	tooManyUnknown := record.Unknown+1 > r.unknownMax // including this outcome
	limitReached := tooManyUnknown || lastAttempt || tooOld
	if limitReached && !r.onUnknown.Asks() { // a resolver is asked even past the limits
		return deadLetterFor(dedup.ReasonUnknownOutcome)
	}

	return retryAfter(dedup.WaitUnknown, r.retry.Backoff.Step(countedAttempts(record)))
}

// wouldAnswerAlike reports whether the policy retry would only fetch the same false success again. That is not so if
// the health path fails, because the resend then waits until the page in the service's place is gone.
func (r rules) wouldAnswerAlike(result forward.Result) bool {
	return r.onUnknown == forward.UnknownRetry && result.Why.IsFalseSuccess() && r.cause != CauseOtherPage
}
