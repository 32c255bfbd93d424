package pipeline

import (
	"rabbitonce/dedup"
	"rabbitonce/forward"
)

// decideUnknown decides what follows when a request exceeds FORWARD_TIMEOUT (forward/post.go cuts it off).
//
// The service may have done the work, so the outcome is unknown, not failed. The same holds for a connection lost in mid-request,
// a 502 or 504, a lost lease and a POST cut off at shutdown. Each is logged as a warning, recorded, and counted as an attempt and
// towards the brake. Then FORWARD_ON_UNKNOWN applies:
//
//   - retry: POST again with Delivery-Outcome-Unknown: true. Past FORWARD_UNKNOWN_MAX, RETRY_MAX_ATTEMPTS or RETRY_MAX_AGE the
//     message is dead-lettered instead.
//   - deadletter: dead-letter at once. The record is kept, so no duplicate is POSTed either.
//   - lookup: ask the service first, see lookup.go. A message without a claim is dead-lettered.
//   - table: the same, but the service's table answers. See table.go.
//
// Neither a retry nor a lookup starts before the deadline of the earlier request (retryDelay in delay.go). After a crash the next
// claim finds the expired lease, and decideGranted (decide.go) applies the same policy. With long work every unknown outcome takes
// that way, after FORWARD_SILENCE.
func decideUnknown(rec dedup.Record, tooOld bool, r rules) decision {
	exhausted := rec.Unknown+1 > r.unknownMax || countedAttempts(rec) >= r.retry.MaxAttempts || tooOld
	if r.onUnknown == forward.UnknownDeadLetter || exhausted && !r.onUnknown.Asks() {
		return decision{step: stepDeadLetter, reason: dedup.ReasonUnknownOutcome}
	}
	return decision{step: stepRetry, class: dedup.WaitUnknown, delay: r.retry.Backoff.Step(countedAttempts(rec))}
}
