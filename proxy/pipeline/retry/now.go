package retry

import (
	"context"
	"sync"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/flow/brake"
	"rabbitonce/proxy/pipeline/message"
)

// trialPeriod is how long after `retry-now` a held retry waits for the result of the brake's trial.
const trialPeriod = 30 * time.Second

// Hastener is this replica's part in `retry-now`: it ends the waits of the retries in this process. It is safe for
// concurrent use.
type Hastener struct {
	store *dedup.Store

	mu          sync.Mutex
	requested   chan struct{} // closed and replaced by each request
	requestedAt time.Time
}

// NewHastener returns the Hastener of a queue.
func NewHastener(store *dedup.Store) *Hastener {
	return &Hastener{store: store, requested: make(chan struct{})}
}

// Request wakes the deliveries that wait in this process.
func (h *Hastener) Request() {
	h.mu.Lock()
	defer h.mu.Unlock()

	close(h.requested)
	h.requested = make(chan struct{})
	h.requestedAt = time.Now()
}

// Requested returns a channel that the next request closes. The delivery should then call Hasten.
func (h *Hastener) Requested() <-chan struct{} {
	h.mu.Lock()
	defer h.mu.Unlock()

	return h.requested
}

// Hasten makes the message's retry due if the store allows that, and reports whether it did.
func (h *Hastener) Hasten(drainCtx context.Context, m *message.Message) bool {
	waitIsRecorded := m.Key != "" && !time.Now().Before(m.DueAt) // DueAt follows a request without a claim
	if !waitIsRecorded {
		return false
	}

	_, hastened, _ := h.store.Hasten(drainCtx, m.Key, m.OwnWait) // after a failure, the message keeps waiting
	return hastened
}

// OwnWait returns the value of Message.OwnWait for this delay. record is that of the attempt that led to it.
func (d Delay) OwnWait(record dedup.Record) dedup.WaitID {
	mustStay := d.Requested || d.Class == dedup.WaitUnknown
	onlyFailures := d.Class == dedup.WaitFailed && record.Deferred == 0 && record.Unknown == 0
	if mustStay || onlyFailures {
		return dedup.WaitID{}
	}
	return record.WaitID()
}

// trial is the brake shortly after `retry-now`, from the end of its pause until the next one begins.
type trial struct {
	Holder
	hastener *Hastener
	holds    *brake.Brake
}

func (t trial) isRunning() bool {
	t.hastener.mu.Lock()
	isRecent := time.Since(t.hastener.requestedAt) < trialPeriod
	t.hastener.mu.Unlock()

	pauseIsOver := !time.Now().Before(t.holds.State().NextRetry)
	return isRecent && pauseIsOver
}

func (t trial) IsHolding() bool { return t.isRunning() && t.Holder.IsHolding() }

// HoldForBrake is [Waits.Hold] for a retry that the brake holds. After `retry-now`, the retry first stays here for the
// result of the request that has the brake's trial. That command brings all retries at once, and they would otherwise
// be back in wait queues when the request succeeds.
func (w *Waits) HoldForBrake(drainCtx context.Context, m *message.Message, holder Holder, holds *brake.Brake) message.Next {
	afterRetryNow := trial{Holder: holder, hastener: w.Hastener, holds: holds}
	if !afterRetryNow.isRunning() {
		return w.Hold(drainCtx, m, holder, holds.InForce())
	}

	withdrawOffer := m.Position.OfferBody(m)
	defer withdrawOffer()

	const movable = false
	next, _ := w.holdHere(drainCtx, m, afterRetryNow, movable)
	return next
}
