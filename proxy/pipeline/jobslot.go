package pipeline

import (
	"context"
	"time"

	"rabbitonce/forward"
	"rabbitonce/proxy/flow"
)

// maxInHand is how long a delivery waits for a job or a job slot before it is republished, well within the broker's consumer timeout.
const maxInHand = 10 * time.Minute

// awaitJobSlot reserves a job slot. If none is free, a message that already has a record continues without one: it may need only
// an ack, a dead letter or a lookup, which must not wait for other jobs to end.
func (q *Queue) awaitJobSlot(drainCtx context.Context, m *message, t *turn) (r result, ok bool) {
	needed := m.job.needsSlot
	m.job.needsSlot = false
	if t.job = q.work.jobs.TryReserve(); t.job != nil {
		return result{}, true
	}
	if !needed {
		if seen, err := q.recorder.store.Look(q.recorder.timeout.context(), m.key); err != nil || seen.Found {
			return result{}, true
		}
	}
	q.intake.markEntered(m)
	q.delayer.addWaiting(1)
	defer q.delayer.addWaiting(-1)
	ctx, cancel := context.WithTimeoutCause(drainCtx, max(maxInHand-time.Since(m.received), moveRetryDelay), flow.ErrHeldTooLong)
	defer cancel()
	var err error
	if t.job, err = q.work.jobs.Reserve(ctx, m.firstSeen); err != nil {
		return q.delayer.withoutSlot(drainCtx, m, err), false
	}
	return result{}, true
}

// ensureJobSlot reports whether a granted claim may be POSTed. If not, it releases the claim, and the next turn waits for a slot.
func (q *Queue) ensureJobSlot(abortCtx context.Context, m *message, t *turn) bool {
	if q.work == nil || t.job != nil {
		return true
	}
	if t.job = q.work.jobs.TryReserve(); t.job != nil {
		return true
	}
	t.slot.Release()
	q.recorder.release(abortCtx, t.claim.Lease)
	m.job.needsSlot = true
	return false
}

// send POSTs a claimed message. With long work, the service may accept it as a job.
func (q *Queue) send(abortCtx context.Context, m *message, t *turn, req *forward.Request) forward.Result {
	if t.job == nil {
		return q.service.post(abortCtx, m, req)
	}
	req.ReportURL = q.work.reportBase + t.claim.Lease.Attempt().Encode()
	t.job.Begin(m.id.Value, t.claim)
	res := q.service.post(abortCtx, m, req)
	t.job.Answered(res.Outcome)
	return res
}
