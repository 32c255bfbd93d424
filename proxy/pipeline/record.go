package pipeline

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/forward"
	"rabbitonce/proxy/backoff"
	"rabbitonce/proxy/broker/session"
	"rabbitonce/proxy/flow"
)

// recordTimeout limits one try to write a result. Even with the tenth that sharedTimeout adds, it fits into half of the shutdown
// reserve (unless SHUTDOWN_GRACE is under 9 s), so a success is still acked in time when the store hangs.
const recordTimeout = ShutdownReserve * 4 / 10

// record writes the outcome of a POST to the store.
func (q *Queue) record(abortCtx, drainCtx context.Context, m *message, claim dedup.Claim, res forward.Result, d decision) result {
	attempt := claim.Record.Attempts
	q.journal.noteOutcome(m, attempt, res, d.step)
	if d.step == stepSucceed {
		return q.recordSuccess(abortCtx, m, claim.Lease, res.Status)
	}
	if d.step == stepDeadLetter {
		if r, ok := q.lookBeforeBurying(abortCtx, drainCtx, m, claim, d.reason); !ok {
			return r
		}
	}
	defer claim.Lease.Drop()
	switch d.step {
	case stepFollow:
		m.job.following, m.job.attempt = true, attempt
		q.journal.failures.forget(m.key)
		return result{}
	case stepRelease:
		q.recorder.release(abortCtx, claim.Lease)
		return result{}
	case stepDeadLetter:
		return q.deadLetters.recordAndPublish(abortCtx, drainCtx, m, claim, d.reason, &res)
	}
	retry, failure := retryDelay(d, claim.Lease), flow.Failure{Outcome: res.Outcome, Status: res.Status}
	q.journal.noteFailure(m.key, m, attempt, failure.String(), res.Excerpt, retry.delay)
	if res.Outcome != forward.Unknown { // noteOutcome has logged that
		q.journal.logRetry(m, attempt, failure, retry.delay)
	}
	if r, ok := q.recorder.markWaiting(abortCtx, claim.Lease, retry.delay, d.class); !ok {
		return r
	}
	return retry
}

// recordSuccess writes `done` and only then acks, so that a crash in between causes a duplicate that is recognised, not executed.
// It returns at once, which frees the handler for the next delivery.
func (q *Queue) recordSuccess(abortCtx context.Context, m *message, lease *dedup.Lease, status int) result {
	q.handlers.enter()
	q.recorder.store.SucceedThen(lease, status, m.fingerprint, recordTimeout, func(err error) {
		// This runs in a goroutine of the store, which must not block: neither on retries, nor on a log whose reader has stalled.
		if err != nil || q.log.Enabled(abortCtx, slog.LevelDebug) {
			go q.finishSuccess(abortCtx, m, lease, status, err)
		} else {
			q.finishSuccess(abortCtx, m, lease, status, nil)
		}
	})
	return result{final: true, async: true}
}

// finishSuccess ends the turn and settles the delivery. err is the result of the first try to write `done`.
func (q *Queue) finishSuccess(abortCtx context.Context, m *message, lease *dedup.Lease, status int, err error) {
	defer q.handlers.leave()
	end, recorded := q.recorder.ensureDone(abortCtx, m, lease, status, err)
	if recorded {
		q.limiter.RecordSuccess()
		q.journal.failures.forget(m.key)
	}
	lease.Drop()
	q.recorder.locks.unlock(m.key)
	q.settle(m, settleAs(end))
}

// ensureDone retries writing `done` after err, for as long as the process lives. If the lease or abortCtx ends first, it acks the
// delivery anyway: the work is done, and a redelivery would repeat it.
func (r *recorder) ensureDone(abortCtx context.Context, m *message, lease *dedup.Lease, status int, err error) (disposition, bool) {
	delays := storeBackoff()
	end := dispositionDone
	for err != nil {
		giveUp := !r.closeGateOn(err) || backoff.Sleep(abortCtx, delays.Next()) != nil
		if end == dispositionDone && (giveUp || lease.Left() <= 0) {
			end = dispositionUnrecorded
			r.metrics.unrecorded.Inc()
			r.log.Error("the success of a message could not be recorded: acking it and retrying. Until then a duplicate would be processed again",
				"id", m.logID(), "error", err.Error())
			m.session.Settle(m.DeliveryTag, session.Ack)
			m.ticket.leave() // its successors need not wait for the store
		}
		if giveUp {
			return end, false
		}
		ctx, cancel := context.WithTimeout(abortCtx, recordTimeout) // shutdown has no time for a store that has already failed
		latest := r.store.Succeed(ctx, m.key, status, m.fingerprint, r.cfg.Dedup.Retention)
		cancel()
		if latest == nil || abortCtx.Err() == nil {
			err = latest
		}
	}
	return end, true
}

func (r *recorder) markWaiting(abortCtx context.Context, l *dedup.Lease, delay time.Duration, class dedup.WaitClass) (result, bool) {
	return r.checkApplied(r.write(abortCtx, func(ctx context.Context) (dedup.Settlement, error) {
		return r.store.Wait(ctx, l, delay, class)
	}))
}

func (r *recorder) markDead(abortCtx context.Context, l *dedup.Lease, info DeadLetterInfo, unknown bool) (result, bool) {
	return r.checkApplied(r.write(abortCtx, func(ctx context.Context) (dedup.Settlement, error) {
		return r.store.Bury(ctx, l, info.Reason, info.DeadID, unknown)
	}))
}

// write retries an operation until the store answers. When abortCtx ends it makes one last try.
func (r *recorder) write(abortCtx context.Context, operation func(context.Context) (dedup.Settlement, error)) (dedup.Settlement, error) {
	delays := storeBackoff()
	for {
		if settlement, err := operation(r.timeout.context()); !r.closeGateOn(err) {
			return settlement, err
		}
		if backoff.Sleep(abortCtx, delays.Next()) != nil {
			return operation(r.timeout.context())
		}
	}
}

// checkApplied reports whether a write took effect, and otherwise what follows.
func (r *recorder) checkApplied(settlement dedup.Settlement, err error) (next result, ok bool) {
	switch {
	case errors.Is(err, dedup.ErrForeignRecord):
		return retryIn(foreignKeyDelay), false
	case err != nil: // no answer before shutdown: the lease will expire
		return settleAs(dispositionReturned), false
	case settlement == dedup.FoundDone:
		r.metrics.duplicates[duplicateDone].Inc()
		return settleAs(dispositionDuplicate), false
	}
	return result{}, settlement == dedup.Applied // if another holder has the record, claim again as a duplicate
}

// closeGateOn closes the store's gate if err concerns the whole store and not just one key.
func (r *recorder) closeGateOn(err error) (closed bool) {
	if err == nil || errors.Is(err, dedup.ErrForeignRecord) {
		return false
	}
	r.gate.Close(err)
	return true
}

// sharedTimeout hands out contexts that end after recordTimeout or up to a tenth later, so that writes made at about the same time
// share one context and one timer.
type sharedTimeout struct {
	mu       sync.Mutex
	deadline time.Time
	ctx      context.Context //nolint:containedctx // it is what is handed out
}

func (s *sharedTimeout) context() context.Context {
	const lifetime = recordTimeout + recordTimeout/10
	s.mu.Lock()
	defer s.mu.Unlock()
	if now := time.Now(); s.deadline.Sub(now) < recordTimeout {
		ctx, cancel := context.WithCancelCause(context.Background())
		time.AfterFunc(lifetime, func() { cancel(context.DeadlineExceeded) })
		s.ctx, s.deadline = ctx, now.Add(lifetime)
	}
	return s.ctx
}
