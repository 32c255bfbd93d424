package pipeline

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/forward"
	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/backoff"
	"rabbitonce/proxy/flow"
	"rabbitonce/proxy/tracing"
)

// post sends the request. It is cut off when the lease is lost or work ends.
func (q *Queue) post(work context.Context, m *Message, claim dedup.Claim) forward.Result {
	// An attempt without a claim, while the store was down, is known here alone.
	unknown := claim.Record.EverUnknown || m.unclaimed.Unknown > 0
	r, err := q.request(m, claim.Record.Attempts, unknown, q.cfg.Forward.Timeout)
	if err != nil { // nor will there ever be anything to send
		return forward.Result{Outcome: forward.Reject, Err: err}
	}
	lease := claim.Lease
	r.Permit = func() error { return q.permit(lease) }
	r.Lease = lease
	return q.send(work, m, r)
}

// send makes one request and measures it.
func (q *Queue) send(ctx context.Context, m *Message, r *forward.Request) forward.Result {
	span := q.traces.StartPost(m.span, r, q.spanTarget)
	began := time.Now()
	q.UnderWay.Begin(m, began, r.Attempt)
	res := q.Service.Post(ctx, r)
	tracing.EndPost(span, res)
	q.Metrics.requests[res.Outcome].Observe(time.Since(began).Seconds())
	q.UnderWay.End(m)
	if res.Outcome == forward.Unreachable && ctx.Err() == nil && !errors.Is(res.Err, errLeaseLost) {
		q.serviceGate.Close(res.Err)
	}
	return res
}

// conclude writes the outcome of a POST down and says what becomes of the delivery.
func (q *Queue) conclude(work, hold context.Context, m *Message, claim dedup.Claim, res forward.Result) turn {
	q.noteDropped(m, res)
	mv := decideOutcome(res, claim.Record, claim.Now.Sub(claim.Record.FirstClaimed), q.rules)
	q.logOutcome(m, claim, res, mv)
	if mv.step == stepSucceed {
		return over(q.recordSuccess(work, m, claim.Lease, res.Status))
	}
	defer claim.Lease.Drop() // whatever became of it, this turn ends here
	switch mv.step {
	case stepRelease:
		q.release(work, claim.Lease)
		return again(0)
	case stepBury:
		return q.bury(work, hold, m, claim, mv.reason, &res)
	}
	return q.retry(work, m, claim, mv, flow.Failure{Outcome: res.Outcome, Status: res.Status})
}

// retry writes that the message waits, and waits. why is what a person is told of it.
func (q *Queue) retry(work context.Context, m *Message, claim dedup.Claim, mv move, why flow.Failure) turn {
	pause, nominal := mv.jittered(), mv.pause
	if mv.class == dedup.WaitUnknown {
		// The service may be at work until its deadline. The store's is later than ours by the time the claim took to get there.
		pause = max(pause, claim.Lease.DeadlineLeft()+clockSlack+backoff.Spread(mv.pause))
		nominal = max(nominal, pause)
	}
	q.notDone(m.key, m, claim.Record.Attempts, why.String(), pause)
	if why.Outcome != forward.Unknown { // which has a line of its own, each time
		q.logRetry(m, claim.Record.Attempts, why, pause)
	}
	result, err := q.record(work, func(ctx context.Context) (dedup.Settlement, error) {
		return q.store.Wait(ctx, claim.Lease, pause, mv.class)
	})
	if t, stop := q.notApplied(result, err); stop {
		return t
	}
	return later(pause, nominal)
}

// notApplied says what follows when a result could not be written: the message is done after all, or the record is
// somebody else's by now and the delivery is claimed anew as a copy, or the store did not answer before the end, and
// the lease will run out.
func (q *Queue) notApplied(result dedup.Settlement, err error) (turn, bool) {
	switch {
	case errors.Is(err, dedup.ErrForeignRecord):
		return later(foreignPause, foreignPause), true
	case err != nil:
		return over(ending{fate: fateReturned}), true
	case result == dedup.FoundDone:
		q.Metrics.duplicates[duplicateDone].Inc()
		return over(ending{fate: fateDuplicate}), true
	case result != dedup.Applied:
		return again(0), true
	}
	return turn{}, false
}

func (q *Queue) noteDropped(m *Message, res forward.Result) {
	if res.DroppedHeaders > 0 {
		q.Log.Warn("headers of the message did not fit into the request and were left out, the largest first", "id", m.logID(), "left_out", res.DroppedHeaders)
	}
}

// logOutcome writes what a person should see: an outcome that is unknown, a failed attempt at debug.
func (q *Queue) logOutcome(m *Message, claim dedup.Claim, res forward.Result, mv move) {
	level := slog.LevelDebug
	message := "posted"
	if res.Outcome == forward.Unknown {
		level, message = slog.LevelWarn, "the outcome of a request is unknown: the service may have done the work"
	}
	if !q.Log.Enabled(context.Background(), level) {
		return
	}
	q.Log.Log(context.Background(), level, message, "id", m.logID(), "outcome", res.Outcome.String(), "status", res.Status,
		"attempt", claim.Record.Attempts, "next", mv.step.String(), "error", answer.ErrText(res.Err))
}
