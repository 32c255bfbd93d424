package dedup

import (
	"math"
	"time"
)

// decision is what an operation does to a record.
type decision struct {
	code   replyCode
	record *record // after the operation; nil if there is none
	write  bool    // store record, or delete the key if record is nil
}

// decide applies the claim protocol to the record that was found, which is nil if there is none. It is a pure function
// and follows scripts/protocol.lua rule by rule; the script gives the reasons.
func decide(found *record, op *operation, now int64) decision {
	switch op.kind {
	case opClaim:
		return decideClaim(found, op, now)
	case opSucceed:
		return decideSucceed(found, op, now)
	case opFinish:
		return decideFinish(found, op, now)
	case opRead:
		return notApplied(found)
	case opDeleteDead:
		return decideDeleteDead(found, op)
	case opForget:
		return decideForget(found, op)
	case opHasten:
		return decideHasten(found, op, now)
	default:
		return decideForHolder(found, op, now)
	}
}

// decideClaim grants a claim, or says why the record that was found does not allow it.
func decideClaim(found *record, op *operation, now int64) decision {
	if found == nil {
		fresh := &record{attempts: 1, firstClaimed: now, undo: undoDelete}
		fresh.setClaim(op, now)
		return changed(codeClaimed, fresh)
	}

	// The holder repeats its claim, after a lost reply or to verify its lease: renew the times, and count no attempt.
	if found.heldBy(op.token) {
		repeated := *found
		repeated.leaseUntil = max(found.leaseUntil, now+op.lease)
		repeated.deadline = max(found.deadline, now+op.deadline)
		return changed(codeClaimed, &repeated)
	}

	// Compare the bodies first. Otherwise a different message that reuses a done ID would be skipped as a duplicate.
	if op.compare && found.fingerprint != op.fingerprint {
		return unchanged(codeConflict, found)
	}

	return decideNextAttempt(found, op, now)
}

// decideNextAttempt decides a new claim on an existing record. A granted claim keeps the record that it replaces, so
// that a release can restore that record.
func decideNextAttempt(found *record, op *operation, now int64) decision {
	claimed := found.withState(StateProcessing)

	switch found.state {
	case StateDone:
		return unchanged(codeDone, found)

	case StateDead:
		isRedrive := op.hasDeadID && op.deadID == found.deadID
		if !isRedrive {
			return unchanged(codeDead, found)
		}
		if now < found.notBefore { // a request with an unknown outcome may still be running
			return unchanged(codeWaiting, found)
		}
		claimed.resetForRedrive(now)

	case StateProcessing:
		if now < found.busyUntil() {
			return unchanged(codeBusy, found)
		}
		claimed.countUnknown() // a takeover: the outcome of the expired claim is unknown

	case StateWaiting:
		if now < found.notBefore {
			return unchanged(codeWaiting, found)
		}
	}

	claimed.attempts = increment(claimed.attempts)
	claimed.undo = undoRestore
	claimed.previous = found.withoutUndo()
	claimed.setClaim(op, now)

	return changed(codeClaimed, claimed)
}

// decideSucceed marks a record done, whatever its state and whoever holds it.
func decideSucceed(found *record, op *operation, now int64) decision {
	if found.isDone() {
		// Write the first success again, unchanged. This call may be a retry because the store's replicas did not
		// confirm the first write, and they can confirm only a new write.
		return changed(codeDone, found)
	}

	var done *record
	if found == nil { // the claim's record is gone, but the success still counts
		done = &record{state: StateDone, attempts: 1, firstClaimed: now}
	} else {
		done = found.withState(StateDone)
	}

	done.fingerprint = op.fingerprint
	done.at = now
	done.status = op.status
	return changed(codeApplied, done)
}

// decideFinish records the success that a job reports. The report comes from outside, so the record must show that
// the job has held the claim, unless the record is done already.
func decideFinish(found *record, op *operation, now int64) decision {
	accepted := found.isDone() || found.showsClaimBy(op.token, op.deadID)
	if !accepted {
		return notApplied(found)
	}

	// The record keeps its fingerprint.
	success := &operation{fingerprint: found.fingerprint, status: op.status}
	return decideSucceed(found, success, now)
}

// decideDeleteDead deletes a dead record that has the operation's dead-id and never had an unknown outcome.
func decideDeleteDead(found *record, op *operation) decision {
	if found.isDeadWith(op.deadID) && !found.everUnknown {
		return deleted()
	}
	return notApplied(found)
}

// decideForget deletes a record in any state, if it has not changed since the operator saw it.
func decideForget(found *record, op *operation) decision {
	if found != nil && found.encode() == op.expected {
		return deleted()
	}
	return notApplied(found)
}

// decideHasten makes a retry due now, if the record has had only failures, or the operation names its wait.
func decideHasten(found *record, op *operation, now int64) decision {
	if found == nil || found.state != StateWaiting {
		return notApplied(found)
	}

	onlyFailures := found.deferred == 0 && found.unknowns == 0
	isOwnWait := op.ownWait == WaitID{firstClaimed: found.firstClaimed, attempt: found.attempts}
	if !onlyFailures && !isOwnWait {
		return notApplied(found)
	}

	hastened := *found
	hastened.notBefore = min(now, found.notBefore)
	return changed(codeApplied, &hastened)
}

// decideForHolder decides the operations that require the token of the claim that holds the record.
func decideForHolder(found *record, op *operation, now int64) decision {
	// Marking a record dead again needs no token, and only restarts the retention.
	// The repeat comes from a retry after a lost reply, or from KeepDead.
	if op.kind == opMarkDead && found.isDeadWith(op.deadID) {
		return changed(codeApplied, found)
	}

	if !found.heldBy(op.token) {
		return notApplied(found)
	}

	switch op.kind {
	case opRenew:
		return decideRenew(found, op, now)
	case opExtend:
		return decideExtend(found, op, now)
	case opClear:
		return decideClear(found)
	case opWait:
		return decideWait(found, op, now)
	case opMarkDead:
		return decideMarkDead(found, op, now)
	default: // opRelease
		return decideRelease(found)
	}
}

// decideRenew extends the lease. A lease never shrinks, and the deadline does not move.
func decideRenew(found *record, op *operation, now int64) decision {
	renewed := *found
	renewed.leaseUntil = max(found.leaseUntil, now+op.lease)
	return changed(codeApplied, &renewed)
}

// decideExtend renews a job's lease, unless the new lease would outlast the time that the job may take.
func decideExtend(found *record, op *operation, now int64) decision {
	latestEnd := found.deadline + op.workMax
	if now+op.lease > latestEnd {
		return notApplied(found)
	}
	return decideRenew(found, op, now)
}

// decideClear resets the record's unknown outcomes. The claim continues.
func decideClear(found *record) decision {
	cleared := *found
	cleared.everUnknown = false
	cleared.unknowns = 0
	return changed(codeApplied, &cleared)
}

// decideWait ends the claim, and sets the time at which the retry is due.
func decideWait(found *record, op *operation, now int64) decision {
	waiting := found.withState(StateWaiting)
	waiting.notBefore = now + op.delay

	switch op.class {
	case WaitDeferred:
		waiting.deferred = increment(waiting.deferred)
	case WaitUnknown:
		// The request may still be running, so the retry must wait for the request's deadline.
		waiting.countUnknown()
		waiting.notBefore = max(waiting.notBefore, found.deadline)
	}

	return changed(codeApplied, waiting)
}

// decideMarkDead ends the claim, and marks the record dead.
func decideMarkDead(found *record, op *operation, now int64) decision {
	dead := found.withState(StateDead)
	dead.reason = op.reason
	dead.deadID = op.deadID
	dead.at = now
	dead.notBefore = now

	if op.unknown {
		// The request may still be running, so a redrive must wait for the request's deadline.
		dead.countUnknown()
		dead.notBefore = max(now, found.deadline)
	}

	return changed(codeApplied, dead)
}

// decideRelease undoes a claim: it deletes a record that the claim created, or restores the previous record.
func decideRelease(found *record) decision {
	switch found.undo {
	case undoDelete:
		return deleted()
	case undoRestore:
		return changed(codeApplied, found.previous)
	default: // a takeover has discarded the previous record
		return unchanged(codeNotOurs, found)
	}
}

// changed returns the decision to write a record, which also restarts its retention, except after opHasten.
func changed(code replyCode, rec *record) decision {
	return decision{code: code, record: rec, write: true}
}

// expiryOf returns when a record expires that an operation other than opHasten has written.
func expiryOf(written *record, op *operation, now int64) int64 {
	switch {
	case op.kind == opWait:
		return written.notBefore + op.retention // the retention begins when the retry is due
	case written.state == StateDead && written.everUnknown:
		return now + UnknownRetention(time.Duration(op.retention)*time.Millisecond).Milliseconds()
	default:
		return now + op.retention
	}
}

// deleted returns the decision to delete the key.
func deleted() decision { return decision{code: codeApplied, write: true} }

// unchanged returns the decision to write nothing.
func unchanged(code replyCode, found *record) decision { return decision{code: code, record: found} }

// notApplied returns the decision to write nothing, with a code that only says whether the message has succeeded.
func notApplied(found *record) decision {
	if found.isDone() {
		return unchanged(codeDone, found)
	}
	return unchanged(codeNotOurs, found)
}

// isDone reports whether the message has succeeded. It accepts a nil record.
func (r *record) isDone() bool { return r != nil && r.state == StateDone }

// withState returns a new record that keeps only the fields common to all states.
func (r *record) withState(state State) *record {
	return &record{
		state:        state,
		everUnknown:  r.everUnknown,
		attempts:     r.attempts,
		deferred:     r.deferred,
		unknowns:     r.unknowns,
		firstClaimed: r.firstClaimed,
		fingerprint:  r.fingerprint,
	}
}

// setClaim gives the record to the claim that op asks for.
func (r *record) setClaim(op *operation, now int64) {
	r.state = StateProcessing
	r.token = op.token
	r.fingerprint = op.fingerprint
	r.leaseUntil = now + op.lease
	r.deadline = now + op.deadline
}

// resetForRedrive restarts the record's counters and its age. The flag everUnknown survives a redrive.
func (r *record) resetForRedrive(now int64) {
	r.attempts = 0
	r.deferred = 0
	r.unknowns = 0
	r.firstClaimed = now
}

// countUnknown records an attempt with an unknown outcome. The counter stops at its maximum.
func (r *record) countUnknown() {
	r.everUnknown = true
	if r.unknowns < math.MaxUint8 {
		r.unknowns++
	}
}

// increment adds one to a counter, which stops at its maximum instead of wrapping around.
func increment(counter uint16) uint16 {
	if counter < math.MaxUint16 {
		counter++
	}
	return counter
}
