package pipeline

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/dedup/id"
	"rabbitonce/proxy/backoff"
	"rabbitonce/proxy/broker/publish"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/republish"
)

// refusal is the wait of a message whose dead letter the broker does not accept, whatever the cause.
//
// For RETRY_HOLD it counts as a hiccup. Then the message waits like a retry: in the backoff pool, and in a wait queue once the pool
// evicts it or it has been here for maxLocalWait. It takes its verdict along, and returns only to be published.
// If the wait queue refuses too, it stays in the prefetch. Taking more messages would expose them all to the consumer timeout, and
// so to the delivery limit.
type refusal struct {
	*deadLetters
	m       *message
	counted bool    // in refusals
	waiter  *waiter // nil until the refusal has lasted for RETRY_HOLD
	due     bool    // for a wait queue
}

// wait spends the delay after a publish has failed with err. It reports whether the message moved to a wait queue instead.
func (r *refusal) wait(drainCtx context.Context, info DeadLetterInfo, err error, delay time.Duration) (moved bool) {
	m := r.m
	if !r.counted {
		r.counted = true
		r.refusals.add(1)
	}
	r.dependency.Down(err)
	r.recorder.keepDead(m.key, info.DeadID)
	if errors.Is(err, publish.ErrTooLarge) { // a wait queue has the same limit: see oversized.go
		_ = backoff.Sleep(drainCtx, delay)
		return false
	}
	m.markBegun() // it is owed a dead letter, and must not expire
	if m.job != nil {
		m.job.following = false // the work queue would deliver a copy again at once
	}
	age := time.Since(m.setVerdict(info).Refused)
	if max(age, time.Since(r.dependency.Status().Since)) < r.cfg.Retry.Hold {
		_ = backoff.Sleep(drainCtx, delay)
		return false
	}
	if m.unclaimed.Attempts == 0 { // it is never sent again, so its successors need not wait
		m.ticket.leave()
	}
	if r.waiter == nil {
		r.waiter = r.delayer.pool.add(m.received, true)
	}
	return r.moveOrSleep(drainCtx, r.step(age), delay)
}

func (r *refusal) moveOrSleep(drainCtx context.Context, step, delay time.Duration) (moved bool) {
	elapsed := time.After(delay)
	if r.due = r.due || r.mustLeave(); !r.due {
		select {
		case <-r.waiter.evicted:
			r.due = true
			r.delayer.pool.remove(r.waiter)
		case <-elapsed:
			return false
		case <-drainCtx.Done():
			return false
		}
	}
	if r.delayer.tryMove(drainCtx, r.m, step) {
		r.refusals.expectBackIn(step, r.dependency.Up)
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
	return time.Since(m.received) > maxLocalWait || // the consumer timeout would count towards the delivery limit
		m.expiry == expiryBegun && m.Expiration != "" || // a crash would lose it
		m.job != nil && m.job.inWorkQueue || // the pool does not know that prefetch
		m.ticket != nil && m.unclaimed.Attempts > 0 // it blocks its successors
}

// step grows with the age of the refusal, so that many refused messages do not keep the queue busy.
func (r *refusal) step(age time.Duration) time.Duration {
	if r.cfg.Ordering.Enabled() {
		return config.ReturnStep
	}
	least := min(r.cfg.Retry.Backoff.Step(1), config.ReturnStep)
	return cmp.Or(r.delayer.stepFor(min(max(age, least), config.LongestHold)), config.ReturnStep)
}

func (r *refusal) end() {
	if r.waiter != nil {
		r.delayer.pool.remove(r.waiter)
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
	r.overdue = time.AfterFunc(time.Until(r.expected)+overdueAfter, func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		if r.held == 0 {
			gone()
		}
	})
}

// resumeDeadLetter publishes a message that has its verdict already. It needs neither a claim, nor a slot, nor its place in the order.
func (q *Queue) resumeDeadLetter(drainCtx context.Context, m *message, v verdict) result {
	q.intake.markEntered(m)
	m.ticket.leave()
	m.markBegun()
	if m.key == "" && q.cfg.Dedup.OnMissingID == dedup.MissingHash {
		q.setID(m, id.Hash(republish.Envelope(m.Delivery)))
	}
	v.KeepRecord = v.KeepRecord || m.key == ""
	return q.deadLetters.publish(drainCtx, m, v.info())
}

// keepDead keeps a dead record from expiring before its dead letter is published. A redelivery has no verdict, and would be sent
// again. The next refusal repeats the write, so a failure is ignored.
func (r *recorder) keepDead(key, deadID string) {
	if key != "" && deadID != "" && r.gate.IsOpen() {
		_ = r.store.KeepDead(r.timeout.context(), key, deadID, r.cfg.Dedup.Retention)
	}
}
