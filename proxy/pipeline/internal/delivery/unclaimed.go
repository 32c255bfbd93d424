package delivery

import (
	"cmp"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/forward"
	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/internal/failure"
	"rabbitonce/proxy/pipeline/internal/message"
	"rabbitonce/proxy/pipeline/internal/retry"
	"rabbitonce/proxy/pipeline/internal/telemetry"
)

// sendUnclaimed makes an attempt without a claim: for DEDUP_ON_MISSING_ID=forward, for DEDUP_ON_STORE_DOWN=forward, and in
// DEDUP_MODE=observe when the verdict would have stopped the message. Nothing prevents a second execution, so the request is
// flagged as outcome unknown. The store does not count its attempts.
func (a *Attempt) sendUnclaimed() message.Next {
	d, m := a.d, a.Message
	a.Claim = dedup.Claim{}
	if left := time.Until(m.DueAt); left > 0 { // a wait queue has returned it early
		m.DueAt = time.Now().Add(min(left, d.Cfg.Retry.MaxAge)) // a publisher can set any header
		return retry.UntilUnclaimedIsDue(time.Until(m.DueAt))
	}
	if err := a.slot.Admit(a.DrainCtx); err != nil {
		return d.Waits.WithoutSlot(a.DrainCtx, m, err)
	}
	rec, rules := &m.Unclaimed, rulesOf(d.Cfg)
	if rules.onUnknown.Asks() { // a lookup needs a record
		rules.onUnknown = forward.UnknownDeadLetter
	}
	rec.Attempts++
	if err := a.admitRequest(stakeOf(*rec, time.Since(m.FirstSeen), rules)); err != nil {
		rec.Attempts--
		return a.withoutRequest(err)
	}
	began := time.Now()
	res := a.send(d.Service.Post, rec.Attempts, true)

	rules.cause = a.cause
	decision := decideOutcome(res, *rec, time.Since(m.FirstSeen), rules)
	switch {
	case decision.Step == StepSucceed:
		return message.Succeed(res.Status)
	case decision.Step == StepRelease:
		rec.Attempts--
		return message.Again()
	case decision.Step == StepDeadLetter:
		l := message.DeadLetter{
			Reason: decision.Reason, Attempts: rec.Attempts, Status: res.Status, Response: res.Excerpt, Problem: answer.ErrText(res.Err), KeepRecord: true,
		}
		if m.Key != "" && d.Resolver.Provisional() { // with a dead-id, the resolver is asked after a redrive
			l.DeadID = cmp.Or(m.DeadID(), dedup.NewDeadID())
		}
		return d.DeadLetters.Publish(a.DrainCtx, m, l)
	case decision.recordedClass() == dedup.WaitDeferred:
		rec.Deferred++
	case decision.Delay.Class == dedup.WaitUnknown:
		rec.Unknown++
	}
	wait := decision.Delay.AfterUnclaimed(began.Add(d.Cfg.Forward.Timeout))
	m.DueAt = time.Now().Add(wait.Delay)
	d.Telemetry.Retrying(m, rec.Attempts, failure.Failure{Kind: failure.Request, Outcome: res.Outcome, Status: res.Status}, wait.Delay)
	return wait
}

// observe sends a message that the verdict would have stopped, and counts it. A claim that would not have led to a POST is released.
func (a *Attempt) observe() message.Next {
	if a.Claim.Lease != nil {
		a.d.Records.release(a.AbortCtx, a.Claim.Lease)
	}
	kinds := map[dedup.Verdict]telemetry.Duplicate{
		dedup.Done: telemetry.DuplicateDone, dedup.Busy: telemetry.DuplicateBusy, dedup.Waiting: telemetry.DuplicateWaiting,
		dedup.Dead: telemetry.DuplicateDead, dedup.Conflict: telemetry.DuplicateConflict,
	}
	if kind, ok := kinds[a.Claim.Verdict]; ok && a.d.Telemetry.CountDuplicateOnce(a.Message, kind) {
		a.d.Log.Debug("observed a duplicate", "id", a.Message.LogID(), "kind", kind.String())
	}
	return a.sendUnclaimed()
}
