package delivery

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
	"rabbitonce/proxy/internal/failure"
	"rabbitonce/proxy/pipeline/internal/message"
	"rabbitonce/proxy/pipeline/internal/retry"
	"rabbitonce/proxy/pipeline/internal/telemetry"
)

// Why a write under a lease had no effect, although the store answered.
var (
	errFoundDone = errors.New("another holder has recorded a success")
	errTakenOver = errors.New("another holder has the record")
)

// RecordAnswer decides what follows a POST, and writes a retry or a dead letter to the store. Deliver passes the result on: a success
// to Completer.recordAndAck, a wait to retry.Waits, and every settlement to Completer.settle.
func (a *Attempt) RecordAnswer(res forward.Result) message.Next {
	d, m, rec := a.d, a.Message, a.Claim.Record
	decision := decideOutcome(res, rec, age(a.Claim), a.rules())
	d.Telemetry.Posted(m, rec.Attempts, res, string(decision.Step))
	switch decision.Step {
	case StepSucceed:
		return message.Succeed(res.Status)
	case StepRelease:
		a.Withdraw()
		return message.Again()
	case StepDeadLetter:
		return a.buryUnlessDone(decision.Reason, res)
	}
	wait, why := decision.Delay.AfterAttempt(a.Claim.Lease), failure.Failure{Kind: failure.Request, Outcome: res.Outcome, Status: res.Status}
	d.Telemetry.Failures.Add(m, rec.Attempts, why, res.Excerpt, wait.Delay)
	if res.Outcome != forward.Unknown { // Posted has logged that
		d.Telemetry.Retrying(m, rec.Attempts, why, wait.Delay)
	}
	if err := d.Records.markWaiting(a.AbortCtx, a.Claim.Lease, wait.Delay, decision.recordedClass()); err != nil {
		return a.notRecorded(err)
	}
	return wait
}

// bury writes `dead`, so that no duplicate is POSTed, and then publishes the dead letter. res is nil if this claim made no POST.
func (a *Attempt) bury(reason dedup.Reason, res *forward.Result) message.Next {
	a.releaseSlots()
	rec, unknown := a.Claim.Record, res != nil && res.Outcome == forward.Unknown
	l := message.DeadLetter{
		Reason: reason, DeadID: dedup.NewDeadID(), Attempts: rec.Attempts, FirstSeen: rec.FirstClaimed, KeepRecord: rec.EverUnknown || unknown,
	}
	if a.d.Cfg.Forward.LongWork() { // so that a late report of success is still recorded
		l.DeadID = a.Claim.Lease.DeadID(res != nil)
	}
	if res == nil || res.Outcome == forward.Reject && res.Status == 0 {
		l.Attempts-- // this attempt sent nothing
	}
	if res != nil {
		l.Status, l.Response, l.Problem = res.Status, res.Excerpt, answer.ErrText(res.Err)
	}
	if err := a.d.Records.markDead(a.AbortCtx, a.Claim.Lease, reason, l.DeadID, unknown); err != nil {
		return a.notRecorded(err)
	}
	return a.d.DeadLetters.Publish(a.DrainCtx, a.Message, l)
}

// notRecorded says what follows a write that had no effect.
func (a *Attempt) notRecorded(err error) message.Next {
	switch {
	case errors.Is(err, dedup.ErrForeignRecord):
		return message.Wait(retry.ForeignKeyDelay)
	case errors.Is(err, errFoundDone):
		a.d.Telemetry.CountDuplicate(telemetry.DuplicateDone)
		return message.Ack(message.Duplicate)
	case errors.Is(err, errTakenOver): // claim again, as a duplicate
		return message.Again()
	}
	return message.Requeue() // no answer before shutdown: the lease will expire
}

// Records is a queue's access to the store.
type Records struct {
	Store    *dedup.Store
	Holder   dedup.Holder
	Gate     *flow.Gate
	Optional bool // the queue continues while the store is down
	Log      *slog.Logger
}

func (r *Records) markWaiting(abortCtx context.Context, l *dedup.Lease, delay time.Duration, class dedup.WaitClass) error {
	return applied(r.write(abortCtx, func(ctx context.Context) (dedup.Settlement, error) { return r.Store.Wait(ctx, l, delay, class) }))
}

func (r *Records) markDead(abortCtx context.Context, l *dedup.Lease, reason dedup.Reason, deadID string, unknown bool) error {
	return applied(r.write(abortCtx, func(ctx context.Context) (dedup.Settlement, error) {
		return r.Store.Bury(ctx, l, reason, deadID, unknown)
	}))
}

// release restores the record to what the claim found.
func (r *Records) release(abortCtx context.Context, l *dedup.Lease) {
	if _, err := r.write(abortCtx, func(ctx context.Context) (dedup.Settlement, error) { return r.Store.Release(ctx, l) }); err != nil {
		r.Log.Warn("a claim could not be released: the next attempt will be flagged as outcome unknown", "error", err.Error())
	}
}

// abandon releases a claim that is no longer needed. One that failed with claimErr may have been granted all the same.
func (r *Records) abandon(abortCtx context.Context, m *message.Message, req dedup.ClaimRequest, held *dedup.Lease, claimErr error) {
	switch {
	case held != nil:
		r.release(abortCtx, held)
	case claimErr != nil:
		ctx, cancel := message.RecordContext()
		defer cancel()
		if _, err := r.Store.Abandon(ctx, req); err != nil {
			r.Log.Warn("a claim whose reply was lost could not be released", "id", m.LogID(), "error", err.Error())
		}
	}
}

// write retries an operation until the store answers. When abortCtx ends it makes one last try.
func (r *Records) write(abortCtx context.Context, operation func(context.Context) (dedup.Settlement, error)) (dedup.Settlement, error) {
	delays := message.StoreBackoff()
	for last := false; ; last = backoff.Sleep(abortCtx, delays.Next()) != nil {
		ctx, cancel := message.RecordContext()
		settlement, err := operation(ctx)
		cancel()
		if last || !r.closeGateOn(err) {
			return settlement, err
		}
	}
}

// closeGateOn closes the store's gate if err concerns the whole store and not just one key.
func (r *Records) closeGateOn(err error) (closed bool) {
	if err == nil || errors.Is(err, dedup.ErrForeignRecord) {
		return false
	}
	r.Gate.Close(err)
	return true
}

// applied returns nil if a write took effect.
func applied(settlement dedup.Settlement, err error) error {
	switch {
	case err != nil, settlement == dedup.Applied:
		return err
	case settlement == dedup.FoundDone:
		return errFoundDone
	}
	return errTakenOver
}
