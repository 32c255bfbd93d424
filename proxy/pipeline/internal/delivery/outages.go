package delivery

import (
	"context"
	"errors"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/forward"
	"rabbitonce/proxy/pipeline/internal/message"
	"rabbitonce/proxy/pipeline/internal/retry"
)

// postponement is the wait of a message that is kept from a service that is down, while the gate is open for a trial. After a slow
// probe and its pause, less than a second is left of the five in which work resumes.
const postponement = 800 * time.Millisecond

var errPostponed = errors.New("the service is down")

// Outages notices that the service is down although its address answers, and closes its gate. Package outage does so behind a proxy.
// All methods may probe, and end with ctx.
type Outages interface {
	// Admits reports whether a request may be sent.
	Admits(ctx context.Context, stake Stake) bool
	// Explain is told of every answer, while its slot is still held.
	Explain(ctx context.Context, res forward.Result, began time.Time) Cause
	IsDown(ctx context.Context) bool
}

// Stake is what a message has to lose by a request.
type Stake struct {
	First      bool // it is the message's first attempt
	LastChance bool // a gateway's error would make it a dead letter
}

// Cause is what an answer is put down to.
type Cause uint8

// The causes.
const (
	CauseRequest  Cause = iota // nothing points to an outage
	CauseOutage                // the service is down
	CauseHidden                // a 503 that stands for an outage or a crash, and no probe can tell which
	CauseStranger              // a 2xx that confirms nothing, while the health path fails
)

// IsOutage reports whether the queue is held, so that the brake ignores the answer.
func (c Cause) IsOutage() bool { return c == CauseOutage || c == CauseStranger }

// Direct is the Outages of a transport that has no probe.
type Direct struct{}

// Admits implements Outages.
func (Direct) Admits(context.Context, Stake) bool { return true }

// Explain implements Outages.
func (Direct) Explain(context.Context, forward.Result, time.Time) Cause { return CauseRequest }

// IsDown implements Outages.
func (Direct) IsDown(context.Context) bool { return false }

// stakeOf takes a record that includes this attempt.
func stakeOf(rec dedup.Record, age time.Duration, r rules) Stake {
	exhausted := age > r.retry.MaxAge || countedAttempts(rec) >= r.retry.MaxAttempts
	return Stake{First: rec.Attempts == 1, LastChance: exhausted || decideUnknown(rec, false, r).Step == StepDeadLetter}
}

// admitRequest asks once for each attempt. The error is errPostponed or the cause of DrainCtx.
func (a *Attempt) admitRequest(stake Stake) error {
	if a.admitted {
		return nil
	}
	a.admitted = a.d.Outages.Admits(a.DrainCtx, stake)
	switch {
	case a.DrainCtx.Err() != nil:
		return context.Cause(a.DrainCtx)
	case !a.admitted:
		return errPostponed
	}
	return nil
}

// withoutRequest says what follows when an attempt ends with err before its request. It holds no claim.
func (a *Attempt) withoutRequest(err error) message.Next {
	d, m := a.d, a.Message
	if !errors.Is(err, errPostponed) {
		return d.Waits.WithoutSlot(a.DrainCtx, m, err)
	}
	a.releaseSlots()
	switch {
	case !d.Service.Gate.IsOpen():
		return message.Again()
	case a.Claim.Lease == nil: // the store lacks its attempts
		return message.WaitHere(postponement)
	case time.Since(m.Received) > retry.MaxLocalWait && d.Waits.TryMove(a.DrainCtx, m, d.Waits.ShortestStep()): // before the consumer timeout
		return message.Ack(message.Moved)
	}
	return message.Wait(postponement)
}

// IsSpared reports whether the answer to the request is recorded without counting as another unknown outcome.
func (a *Attempt) IsSpared() bool { return a.rules().spares(a.Claim.Record) }
