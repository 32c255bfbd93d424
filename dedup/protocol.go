package dedup

import "math"

// decision is what an operation does to a record.
type decision struct {
	code   replyCode
	record *record // after the operation; nil if there is none
	write  bool    // store record, or delete the key when it is nil
}

// decide applies the claim protocol to the record found, which is nil if there is none. It is a pure function and follows
// scripts/protocol.lua rule by rule; the script gives the reasons.
func decide(found *record, op *operation, now int64) decision {
	switch op.kind {
	case opClaim:
		return decideClaim(found, op, now)
	case opSucceed:
		return decideSucceed(found, op, now)
	case opFinish:
		return decideFinish(found, op, now)
	case opRead:
		return notOurs(found)
	case opUndead:
		if found.buriedAs(op.deadID) && !found.everUnknown {
			return changed(codeApplied, nil)
		}
		return notOurs(found)
	case opForget:
		if found != nil && string(appendRecord(nil, found)) == op.expected {
			return changed(codeApplied, nil)
		}
		return notOurs(found)
	}
	if op.kind == opBury && found.buriedAs(op.deadID) {
		return changed(codeApplied, found) // a retry after a lost reply, or KeepDead
	}
	if !found.heldBy(op.token) {
		return notOurs(found)
	}
	return decideHeld(found, op, now)
}

// decideHeld applies an operation of the claim that holds the record.
func decideHeld(found *record, op *operation, now int64) decision {
	switch op.kind {
	case opRenew, opExtend:
		if op.kind == opExtend && now+op.lease > found.deadline+op.workMax {
			return notOurs(found)
		}
		renewed := *found
		renewed.leaseUntil = max(found.leaseUntil, now+op.lease)
		return changed(codeApplied, &renewed)
	case opClear:
		cleared := *found
		cleared.everUnknown, cleared.unknowns = false, 0
		return changed(codeApplied, &cleared)
	case opWait:
		return decideWait(found, op, now)
	case opBury:
		dead := found.withState(StateDead)
		dead.reason, dead.deadID, dead.at, dead.notBefore = op.reason, op.deadID, now, now
		if op.unknown {
			dead.countUnknown()
			dead.notBefore = max(now, found.deadline)
		}
		return changed(codeApplied, dead)
	default:
		return decideRelease(found)
	}
}

func decideClaim(found *record, op *operation, now int64) decision {
	switch {
	case found == nil:
		fresh := &record{attempts: 1, firstClaimed: now, undo: undoDelete}
		return changed(codeClaimed, fresh.claimedBy(op, now))
	case found.state == StateProcessing && found.token == op.token:
		again := *found
		again.leaseUntil, again.deadline = max(found.leaseUntil, now+op.lease), now+op.deadline
		return changed(codeClaimed, &again)
	case op.compare && found.fingerprint != op.fingerprint:
		return unchanged(codeConflict, found)
	}
	taken := found.withState(StateProcessing)
	switch found.state {
	case StateDone:
		return unchanged(codeDone, found)
	case StateDead:
		if !op.hasDeadID || op.deadID != found.deadID {
			return unchanged(codeDead, found)
		}
		if now < found.notBefore {
			return unchanged(codeWaiting, found)
		}
		taken.attempts, taken.deferred, taken.unknowns, taken.firstClaimed = 0, 0, 0, now
	case StateProcessing:
		if now < found.busyUntil() {
			return unchanged(codeBusy, found)
		}
		taken.countUnknown()
	case StateWaiting:
		if now < found.notBefore {
			return unchanged(codeWaiting, found)
		}
	}
	taken.attempts = increment(taken.attempts)
	taken.undo, taken.previous = undoRestore, found.withoutUndo()
	return changed(codeClaimed, taken.claimedBy(op, now))
}

func decideSucceed(found *record, op *operation, now int64) decision {
	var done *record
	switch {
	case found == nil:
		done = &record{state: StateDone, attempts: 1, firstClaimed: now}
	case found.state == StateDone:
		return changed(codeDone, found)
	default:
		done = found.withState(StateDone)
	}
	done.fingerprint, done.at, done.status = op.fingerprint, now, op.status
	return changed(codeApplied, done)
}

func decideFinish(found *record, op *operation, now int64) decision {
	if found == nil || found.state != StateDone && !found.proves(op.token, op.deadID) {
		return notOurs(found)
	}
	return decideSucceed(found, &operation{fingerprint: found.fingerprint}, now)
}

func decideWait(found *record, op *operation, now int64) decision {
	waiting := found.withState(StateWaiting)
	waiting.notBefore = now + op.delay
	switch op.class {
	case WaitDeferred:
		waiting.deferred = increment(waiting.deferred)
	case WaitUnknown:
		waiting.countUnknown()
		waiting.notBefore = max(waiting.notBefore, found.deadline)
	}
	return changed(codeApplied, waiting)
}

func decideRelease(found *record) decision {
	switch found.undo {
	case undoDelete:
		return changed(codeApplied, nil)
	case undoRestore:
		return changed(codeApplied, found.previous)
	}
	return unchanged(codeNotOurs, found)
}

func changed(c replyCode, r *record) decision { return decision{code: c, record: r, write: true} }

func unchanged(c replyCode, r *record) decision { return decision{code: c, record: r} }

func notOurs(found *record) decision {
	if found != nil && found.state == StateDone {
		return unchanged(codeDone, found)
	}
	return unchanged(codeNotOurs, found)
}

// withState returns a new record that keeps only the fields common to all states.
func (r *record) withState(state State) *record {
	return &record{
		state: state, everUnknown: r.everUnknown,
		attempts: r.attempts, deferred: r.deferred, unknowns: r.unknowns,
		firstClaimed: r.firstClaimed, fingerprint: r.fingerprint,
	}
}

func (r *record) claimedBy(op *operation, now int64) *record {
	r.state, r.token, r.fingerprint = StateProcessing, op.token, op.fingerprint
	r.leaseUntil, r.deadline = now+op.lease, now+op.deadline
	return r
}

func (r *record) countUnknown() {
	r.everUnknown = true
	r.unknowns = min(r.unknowns, math.MaxUint8-1) + 1
}

// increment saturates instead of wrapping around.
func increment(counter uint16) uint16 { return min(counter, math.MaxUint16-1) + 1 }
