package delivery

import (
	"rabbitonce/dedup"
	"rabbitonce/proxy/pipeline/message"
	"rabbitonce/proxy/pipeline/telemetry"
	"rabbitonce/proxy/status/sharedid"
)

// DEDUP_MODE=observe sends every message, also a conflict. A service that stores keys then answers with a success and
// skips the work. Another key would make it repeat a resend, and withholding the message would harm a service that stores
// none. So a conflict is sent with the used key, and a copy goes to the dead letters (sentcopy.go). The cost is that only
// the operator knows whether a copy's work was done.
//
// A conflict is acked after its copy is confirmed. A crash or a lost connection before that repeats its request. A copy
// can also have the reason conflict-sent although its work is done, in two cases:
//
//   - It is a duplicate of a conflict whose outcome was unknown.
//   - A crash interrupted its request, and it has been in a wait queue since.
//
// A conflict gets no copy if the other message has only failed, or if it overtakes long work, or a retry that is just
// starting on another replica. A replica that observes does not warn of another consumer on the queue.
//
// Of two events that share an ID, the second can overtake a first that has failed, and have an unknown outcome itself.
// The inbox may then skip the retry of the first, which gets no dead letter. The second gets a copy with the reason
// conflict-unknown, or ends as another dead letter.
//
// With several replicas, after a crash, a message with the same ID as an interrupted one can wait for FORWARD_TIMEOUT.
// The command retry-now refuses in observe mode, because nothing would keep a message waiting.

// sendDespiteVerdict sends a message whose claim would not have led to a POST. It releases a granted claim, counts a
// duplicate, and sends the message without a claim.
func (a *Attempt) sendDespiteVerdict() message.Next {
	d := a.deliverer
	found := a.Claim // sendUnclaimed forgets it

	mayConflict := a.mayConflict()
	if mayConflict && isRequestInFlight(found) && !d.Cfg.Forward.LongWork() {
		// Of two requests at once, the service may skip either, and only this message could get a copy.
		a.Claim.Verdict = dedup.Busy
		a.Claim.Wait = found.Record.BusyUntil().Sub(found.Now)
		return a.work.Act(Decision{Step: StepWait})
	}

	if found.Lease != nil {
		a.reportTakeover(StepPost) // the request below has no claim that would show the crash
		d.Records.release(a.AbortCtx, found.Lease)
	}
	a.countObservedDuplicate()

	next := a.sendUnclaimed()
	if mayConflict && next.Kind == message.KindSucceed {
		return a.copyIfSkipped(found, next.Status)
	}
	if found.Verdict == dedup.Conflict && next.Outcome == message.DeadLettered {
		d.Telemetry.Conflict(a.Message, found.Record)
	}
	return next
}

// mayConflict reports whether the message is a conflict, or can turn out to be one when its record is done.
func (a *Attempt) mayConflict() bool {
	switch {
	case a.Claim.Verdict == dedup.Conflict:
		return true
	case a.Claim.Verdict == dedup.Done || !detectsConflicts(a.deliverer.Cfg):
		return false
	default:
		return a.Message.Kind != 0
	}
}

// isRequestInFlight reports whether a claim has found the live claim of another holder.
func isRequestInFlight(claim dedup.Claim) bool {
	heldByOther := claim.Lease == nil && claim.Record.State == dedup.StateProcessing
	return heldByOther && claim.Now.Before(claim.Record.BusyUntil())
}

// countObservedDuplicate counts a duplicate once. A conflict is counted when it ends.
func (a *Attempt) countObservedDuplicate() {
	duplicateKinds := map[dedup.Verdict]telemetry.Duplicate{
		dedup.Done:    telemetry.DuplicateDone,
		dedup.Busy:    telemetry.DuplicateBusy,
		dedup.Waiting: telemetry.DuplicateWaiting,
		dedup.Dead:    telemetry.DuplicateDead,
	}

	kind, isDuplicate := duplicateKinds[a.Claim.Verdict]
	if isDuplicate && a.deliverer.Telemetry.CountDuplicateOnce(a.Message, kind) {
		a.deliverer.Log.Debug("observed a duplicate", "id", a.Message.LogID(), "kind", kind.String())
	}
}

// copyIfSkipped follows the success of a message that may be a conflict. found is the claim before its request. It
// records the success first, because the store's answer shows whose success came first.
func (a *Attempt) copyIfSkipped(found dedup.Claim, status int) message.Next {
	d := a.deliverer
	m := a.Message

	done, err := d.writeDone(a.AbortCtx, m.Key, m.Success(status))
	if err != nil {
		d.Records.closeGateOn(err)
		done = found.Record
	}

	other := done
	if m.Matches(done) {
		if found.Verdict != dedup.Conflict {
			return message.Succeed(status)
		}
		other = found.Record
	}
	d.Telemetry.Conflict(m, other)

	serviceHadNoKey := m.Matches(done) && hasOnlyFailed(found.Record, done)
	if serviceHadNoKey || sharedid.HandlingOf(d.Cfg) == sharedid.Sent {
		return message.Succeed(status)
	}

	d.CountSuccess(m.Key)
	d.reply(a)
	return a.publishSentCopy(other, status, mayHaveDoneWork(m, found.Record))
}

// hasOnlyFailed reports whether every request of another message is known to have failed, given its record before and
// after this message's request.
func hasOnlyFailed(before, after dedup.Record) bool {
	hadFailed := before.State == dedup.StateWaiting || before.State == dedup.StateDead
	triedMeanwhile := after.Attempts != before.Attempts
	return hadFailed && !triedMeanwhile && !after.EverUnknown
}

// mayHaveDoneWork reports whether a request of a conflict may have been the one that a service with stored keys has
// processed. found is the record before the latest request. The store knows nothing of requests without a claim, and the
// work of a redelivery may have been done just before a crash.
func mayHaveDoneWork(m *message.Message, found dedup.Record) bool {
	otherWasDone := found.State == dedup.StateDone
	hadUnknownOutcome := found.EverUnknown || m.InDoubt || m.Unclaimed.Unknown > 0
	return !otherWasDone || hadUnknownOutcome || m.Redelivered
}
