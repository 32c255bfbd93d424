package pipeline

import (
	"context"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/forward"
	"rabbitonce/proxy/answer"
)

// lookUp asks what became of earlier requests. Done is recorded as a success. If the work was never done, ok is
// true: claim again with the same token, and POST. After any other answer the lookup is repeated later, until RETRY_MAX_AGE.
func (q *Queue) lookUp(abortCtx, drainCtx context.Context, m *message, t *turn) (r result, ok bool) {
	lease := t.claim.Lease
	t.slot.StartRequest() // the lookup and its POST count as one request
	finding, err := q.ask(abortCtx, drainCtx, m, t.claim)
	q.log.Debug("looked up", "id", m.logID(), "finding", finding.String(), "error", answer.ErrText(err))
	if finding == forward.NeverDone && q.service.table != nil {
		t.notDone = new(t.claim.Record)
		return result{}, true
	}
	if finding == forward.NeverDone {
		return q.recorder.clearUnknown(abortCtx, t)
	}
	t.release()
	interrupted := drainCtx.Err() != nil || abortCtx.Err() != nil || lease.Left() <= 0
	switch {
	case finding == forward.FoundDone:
		q.journal.noteFoundDone(m, q.cfg.Forward.OnUnknown)
		return q.recordSuccess(abortCtx, m, lease, 0), false
	case finding == forward.NoService && !interrupted:
		q.service.gate.Close(err)
		q.recorder.release(abortCtx, lease)
		return result{}, false
	case (finding == forward.NotKnown || finding == forward.StillWorking) && !interrupted && m.lookupAge(t.claim) > q.cfg.Retry.MaxAge:
		return q.deadLetters.recordAndPublish(abortCtx, drainCtx, m, t.claim, dedup.ReasonUnknownOutcome, nil), false
	}
	m.lookups++
	r = q.delayer.lookupDelay(m)
	if !interrupted && finding != forward.StillWorking {
		q.log.Warn("the outcome of a request is unknown, and the lookup was inconclusive: asking again later",
			"id", m.logID(), "error", answer.ErrText(err), "pause", r.nominal.String())
	}
	q.recorder.release(abortCtx, lease)
	if m.job != nil && lease.TookOver() { // the release has restored the job's claim, so a report may come before the next lookup
		m.job.following, m.job.askAt = true, time.Now().Add(r.delay)
		return result{}, false
	}
	return r, false
}

// lookupAge is the age that ends inconclusive lookups. The record cannot tell it for a redriven message: each release restores the
// dead record, and each claim then restarts its age.
func (m *message) lookupAge(claim dedup.Claim) time.Duration {
	if m.deadID() != "" && claim.Record.Attempts == 1 {
		return time.Since(m.firstSeen)
	}
	return age(claim)
}

// ask asks FORWARD_LOOKUP_URL or the table. It is cut off when the lease is lost. A look at the table also ends with a drain.
func (q *Queue) ask(abortCtx, drainCtx context.Context, m *message, claim dedup.Claim) (forward.Finding, error) {
	ctx, cancel := context.WithCancelCause(abortCtx)
	defer cancel(nil)
	_ = claim.Lease.AfterLost(func() { cancel(errLeaseLost) })
	defer func() { _ = claim.Lease.AfterLost(nil) }()
	if q.service.table == nil {
		return q.service.client.Lookup(ctx, m.id.Value)
	}
	stop := context.AfterFunc(drainCtx, func() { cancel(context.Cause(drainCtx)) })
	defer stop()
	outcome := m.outcomeOf(claim.Record, claim.Record.Attempts-1) // this attempt has sent nothing
	outcome.SilentSince = claim.Lease.SilentSince().UnixMilli()
	return q.readTable(ctx, m, outcome)
}

// clearUnknown records that the service never did the work. If that fails, the turn ends.
func (r *recorder) clearUnknown(abortCtx context.Context, t *turn) (next result, ok bool) {
	settlement, err := r.store.Clear(r.timeout.context(), t.claim.Lease)
	if err == nil && settlement == dedup.Applied {
		return result{}, true
	}
	t.release()
	if r.closeGateOn(err) {
		r.release(abortCtx, t.claim.Lease) // restores what the claim found, even if the write did arrive
		return result{}, false
	}
	defer t.claim.Lease.Drop()
	return r.checkApplied(settlement, err)
}
