package deadletter

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"rabbitonce/proxy/backoff"
	"rabbitonce/proxy/broker/publish"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/pipeline/internal/message"
	"rabbitonce/proxy/pipeline/internal/retry"
	"rabbitonce/proxy/pipeline/internal/telemetry"
)

// refusal is the wait of a message whose dead letter the broker does not accept, whatever the cause.
//
// For RETRY_HOLD it counts as a hiccup. Then the message waits like a retry: in the pool, and in a wait queue once the pool
// evicts it or it has been here for retry.MaxLocalWait. It takes its verdict along, and returns only to be published.
// If the wait queue refuses too, it stays in the prefetch. Taking more messages would expose them all to the consumer timeout, and
// so to the delivery limit.
//
// Such messages move because they would otherwise fill the prefetch and stop the queue.
type refusal struct {
	*Publisher
	m       *message.Message
	counted bool          // in refusals
	waiter  *retry.Waiter // nil until the refusal has lasted for RETRY_HOLD
	due     bool          // for a wait queue
}

// wait spends the delay after a publish has failed with err. It reports whether the message moved to a wait queue instead.
func (r *refusal) wait(drainCtx context.Context, l message.DeadLetter, err error, delay time.Duration) (moved bool) {
	m := r.m
	if !r.counted {
		r.counted = true
		r.refusals.add(1)
	}
	r.State.Down(err)
	r.keepDead(l.DeadID)
	if errors.Is(err, publish.ErrTooLarge) { // a wait queue has the same limit: see toolarge.go
		_ = backoff.Sleep(drainCtx, delay)
		return false
	}
	m.MarkBegun()           // it is owed a dead letter, and must not expire
	m.Job.Following = false // the work queue would deliver a copy again at once
	age := time.Since(m.SetVerdict(l))
	if max(age, time.Since(r.State.Status().Since)) < r.Cfg.Retry.Hold {
		_ = backoff.Sleep(drainCtx, delay)
		return false
	}
	if m.Unclaimed.Attempts == 0 { // it is never sent again, so its successors need not wait
		m.Position.Leave()
	}
	if r.waiter == nil {
		r.waiter = r.Waits.JoinPool(m)
	}
	return r.moveOrSleep(drainCtx, r.step(age), delay)
}

func (r *refusal) moveOrSleep(drainCtx context.Context, step, delay time.Duration) (moved bool) {
	elapsed := time.After(delay)
	if r.due = r.due || r.mustLeave(); !r.due {
		select {
		case <-r.waiter.Evicted:
			r.due = true
			r.waiter.Leave()
		case <-elapsed:
			return false
		case <-drainCtx.Done():
			return false
		}
	}
	if r.Waits.TryMove(drainCtx, r.m, step) {
		r.refusals.expectBackIn(step, r.State.Up)
		return true
	}
	select {
	case <-elapsed:
	case <-drainCtx.Done():
	}
	return false
}

// mustLeave reports whether the message is in the way or in danger here, however few others wait.
func (r *refusal) mustLeave() bool {
	m := r.m
	return time.Since(m.Received) > retry.MaxLocalWait || // the consumer timeout would count towards the delivery limit
		m.ExpiresInACrash() ||
		m.Job.InWorkQueue || // the pool does not know that prefetch
		r.Cfg.Ordering.Enabled() && m.Unclaimed.Attempts > 0 // it blocks its successors
}

// step grows with the age of the refusal, so that many refused messages do not keep the queue busy.
func (r *refusal) step(age time.Duration) time.Duration {
	if r.Cfg.Ordering.Enabled() {
		return config.ReturnStep
	}
	least := min(r.Cfg.Retry.Backoff.Step(1), config.ReturnStep)
	return cmp.Or(r.Waits.StepFor(min(max(age, least), config.LongestHold)), config.ReturnStep)
}

// keepDead keeps a dead record from expiring before its dead letter is published. A redelivery has no verdict, and would be sent
// again. The next refusal repeats the write, so a failure is ignored.
func (r *refusal) keepDead(deadID string) {
	if r.m.Key != "" && deadID != "" && r.StoreGate.IsOpen() {
		ctx, cancel := message.RecordContext()
		defer cancel()
		_ = r.Store.KeepDead(ctx, r.m.Key, deadID, r.Cfg.Dedup.Retention)
	}
}

func (r *refusal) end() {
	if r.waiter != nil {
		r.waiter.Leave()
	}
	if r.counted {
		r.refusals.add(-1)
	}
}

// refusals ends the report of a refusal when this process has no message left to try with: those in wait queues may all return to
// other replicas.
type refusals struct {
	mu       sync.Mutex
	held     int
	expected time.Time // when the last message should be back
	overdue  *time.Timer
}

func (r *refusals) add(delta int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.held += delta
}

// expectBackIn calls gone if no refused message is held some time after all should have returned.
func (r *refusals) expectBackIn(step time.Duration, gone func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if back := time.Now().Add(step); back.After(r.expected) {
		r.expected = back
	}
	if r.overdue != nil {
		r.overdue.Stop()
	}
	r.overdue = time.AfterFunc(time.Until(r.expected)+telemetry.OverdueAfter, func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		if r.held == 0 {
			gone()
		}
	})
}
