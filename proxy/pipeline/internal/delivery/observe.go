package delivery

import (
	"context"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/internal/request/failure"
	"rabbitonce/proxy/internal/request/sharedid"
	"rabbitonce/proxy/pipeline/internal/message"
	"rabbitonce/proxy/pipeline/internal/retry"
	"rabbitonce/proxy/pipeline/internal/telemetry"
)

// DEDUP_MODE=observe sends every message, also a conflict. A service that stores keys then answers with a success and
// skips the work. Another key would make it repeat a resend, and withholding the message would harm a service that stores
// none. So a conflict is sent with the used key, and a copy goes to the dead letters.

// sentCopyGrace is how long a pause or shutdown waits for such a copy. Without it the delivery is requeued, and sent again.
const sentCopyGrace = 10 * time.Second

// sendDespiteVerdict sends a message whose claim would not have led to a POST. It releases a granted claim, counts a
// duplicate, and sends the message without a claim.
func (s *Sender) sendDespiteVerdict() message.Next {
	a := s.attempt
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
		d.Records.release(a.AbortCtx, found.Lease)
	}
	a.countObservedDuplicate()

	next := s.sendUnclaimed()
	if mayConflict && next.Kind == message.KindSucceed {
		return a.Recorder.copyIfSkipped(found, next.Status)
	}
	if found.Verdict == dedup.Conflict && next.Outcome == message.DeadLettered {
		d.Telemetry.Conflict(a.Message, found.Record)
	}
	return next
}

// mayConflict reports whether the message is a conflict, or can turn out to be one when its record is done.
func (a *Attempt) mayConflict() bool {
	m := a.Message

	switch {
	case a.Claim.Verdict == dedup.Conflict:
		return true
	case a.Claim.Verdict == dedup.Done || !detectsConflicts(a.deliverer.Cfg):
		return false
	default:
		return sharedid.KindThatCounts(m.Envelope(), m.ID) != ""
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
func (r *Recorder) copyIfSkipped(found dedup.Claim, status int) message.Next {
	a := r.attempt
	d := a.deliverer
	m := a.Message

	done, err := d.Completer.writeDone(a.AbortCtx, m.Key, m.Success(status))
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

	d.Completer.CountSuccess(m.Key)
	return r.publishSentCopy(other, status)
}

// hasOnlyFailed reports whether every request of another message is known to have failed, given its record before and
// after this message's request.
func hasOnlyFailed(before, after dedup.Record) bool {
	hadFailed := before.State == dedup.StateWaiting || before.State == dedup.StateDead
	triedMeanwhile := after.Attempts != before.Attempts
	return hadFailed && !triedMeanwhile && !after.EverUnknown
}

// publishSentCopy puts a conflict that has succeeded among the dead letters. Its status marks it: see failure.ReasonName.
func (r *Recorder) publishSentCopy(other dedup.Record, status int) message.Next {
	a := r.attempt
	m := a.Message

	ctx, cancel := retry.ConfirmContext(a.DrainCtx, sentCopyGrace)
	defer cancel()
	stopWatching := context.AfterFunc(a.AbortCtx, cancel)
	defer stopWatching()

	next := a.deliverer.DeadLetters.Publish(ctx, m, message.DeadLetter{
		Reason:   dedup.ReasonConflict,
		Attempts: m.Unclaimed.Attempts,
		Status:   status,
		Problem:  "sent in observe mode, although " + describeConflict(m, other) + failure.ConflictSentAdvice,
	})
	if next.Kind == message.KindAck && next.Outcome == message.DeadLettered {
		next.Outcome = message.Done // the dead letter is only a copy
	}
	return next
}
