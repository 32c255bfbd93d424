package pipeline

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/backoff"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/broker/publish"
	"rabbitonce/proxy/broker/session"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/flow"
	"rabbitonce/proxy/republish"
)

const (
	// foreignKeyDelay applies when a message's key in the store holds another program's data.
	foreignKeyDelay = 30 * time.Second
	// clockSlack allows for the store's deadline being later than ours. A claim that still comes too early waits for the rest.
	clockSlack = 5 * time.Millisecond
	// maxLocalWait is the longest wait in this process before the record is consulted again.
	maxLocalWait = 5 * time.Minute
	// minEvictableWait is the shortest wait that is worth a move to a wait queue.
	minEvictableWait = 500 * time.Millisecond

	moveTimeout        = publish.SettlingTime + 3*time.Second  // for a message that can also wait here
	arrivalMoveTimeout = publish.SettlingTime + 13*time.Second // for one that is otherwise POSTed at its delivery limit, where a crash drops it
	finalMoveTimeout   = publish.SettlingTime + 2*time.Second  // at the end of its session
)

// delayer decides how long a message waits between turns, and where.
//
// Waits up to RETRY_HOLD, and all under ORDERING, are spent in this process, unacked and without a worker slot. Longer ones would
// use up the prefetch and run into the broker's consumer timeout, so a copy is published to a wait queue and the delivery is acked.
// The wait queue's TTL dead-letters the copy back. The due time is in the record: a message that returns early waits for the rest.
type delayer struct {
	cfg        *config.Queue
	publisher  Publisher
	dependency *flow.Dependency // publishing to wait queues
	steps      []time.Duration  // TTLs of the wait queues, ascending
	pool       *backoffPool
	waiting    atomic.Int64 // deliveries held here without a request in flight, for any reason
	prepared   atomic.Int64 // Unix time of the latest prepareRescue

	mu           sync.Mutex
	cooldowns    backoff.Backoff
	noMovesUntil time.Time // after a failed move, messages wait here for a while
}

func newDelayer(cfg *config.Queue, publisher Publisher, dependency *flow.Dependency) *delayer {
	return &delayer{
		cfg: cfg, publisher: publisher, dependency: dependency, steps: config.WaitSteps(cfg.Retry.Backoff, cfg.Retry.Hold),
		pool: newBackoffPool(cfg.Prefetch), cooldowns: backoff.Backoff{First: time.Second, Last: 30 * time.Second},
	}
}

func retryIn(delay time.Duration) result { return result{delay: delay, nominal: delay} }

// storeBackoff spaces polls of a busy record and retries of a failed write.
func storeBackoff() backoff.Backoff {
	return backoff.Backoff{First: 50 * time.Millisecond, Last: time.Second}
}

// jittered shortens a step of RETRY_BACKOFF by up to a fifth, so that the message is due when it returns from that step's wait
// queue. A Retry-After is only ever lengthened.
func (d decision) jittered() time.Duration {
	if d.requested {
		return d.delay + backoff.Shortened(d.delay/5)
	}
	return backoff.Shortened(d.delay)
}

// retryDelay is the wait after an attempt. After an unknown outcome the service may be working until the request's deadline.
func retryDelay(d decision, lease *dedup.Lease) result {
	r := result{delay: d.jittered(), nominal: d.delay}
	if d.class == dedup.WaitUnknown {
		r.delay = max(r.delay, lease.DeadlineLeft()+clockSlack+backoff.Spread(d.delay))
		r.nominal = max(r.nominal, r.delay)
	}
	return r
}

// unclaimedDelay is retryDelay without a claim. The message stays in this process, which has the only count of its attempts.
func unclaimedDelay(d decision, deadline time.Time) result {
	if d.class == dedup.WaitUnknown {
		return result{delay: max(d.jittered(), time.Until(deadline))}
	}
	return result{delay: d.jittered()}
}

// lookupDelay is the wait after an inconclusive lookup.
func (d *delayer) lookupDelay(m *message) result {
	step := d.cfg.Retry.Backoff.Step(m.lookups)
	return result{delay: backoff.Jitter(step), nominal: step}
}

// duplicateDelay is the wait of a duplicate. A waiting record states the time, so that no duplicate skips the backoff. A busy record
// is polled for RETRY_HOLD, and then left until its claim ends. Under ORDERING polling continues, because successors are blocked.
// With long work the duplicate follows the record instead, because reports may extend the claim for hours.
func (d *delayer) duplicateDelay(m *message, claim dedup.Claim, polls *backoff.Backoff) result {
	if m.isFollowing() || m.job != nil && claim.Verdict == dedup.Busy {
		m.job.following = true
		return result{delay: polls.Next()}
	}
	if claim.Verdict != dedup.Waiting {
		m.busySince = cmp.Or(m.busySince, time.Now())
		if d.cfg.Ordering.Enabled() || time.Since(m.busySince) <= d.cfg.Retry.Hold {
			return retryIn(polls.Next())
		}
	}
	return retryIn(claim.Wait)
}

// wait spends the delay of r. The result is final if the message moved to a wait queue or drainCtx ended.
func (d *delayer) wait(drainCtx context.Context, m *message, r result) result {
	if m.job != nil && r.nominal > 0 { // no job is running, and the work queue would deliver a copy again at once
		m.job.following = false
	}
	due := time.Now().Add(r.delay)
	step := d.stepFor(r.nominal)
	// A crash during a wait in this process would lose it. Under the queue's TTL it is safer here: a copy can expire in a backlog.
	if m.expiry == expiryBegun && m.Expiration != "" && r.nominal > 0 {
		step = cmp.Or(step, d.steps[0])
	}
	if step > 0 && d.tryMove(drainCtx, m, step) {
		return settleAs(dispositionDelayed)
	}
	left := time.Until(due)
	if r.nominal > 0 {
		left = min(left, maxLocalWait)
	}
	return d.waitLocally(drainCtx, m, left, r.nominal)
}

// waitLocally waits in the backoff pool. If the pool evicts the message, it moves to a wait queue after all.
func (d *delayer) waitLocally(drainCtx context.Context, m *message, delay, nominal time.Duration) result {
	d.addWaiting(1)
	defer d.addWaiting(-1)
	w := d.pool.add(m.received, nominal >= minEvictableWait)
	defer d.pool.remove(w)
	due, elapsed, evicted := time.Now().Add(delay), time.After(delay), w.evicted
	for {
		select {
		case <-elapsed:
			return result{}
		case <-drainCtx.Done():
			return settleAs(dispositionReturned)
		case <-evicted:
			if d.tryMove(drainCtx, m, cmp.Or(d.stepFor(time.Until(due)), d.cfg.Retry.Hold)) { // at most RETRY_HOLD late
				return settleAs(dispositionDelayed)
			}
			evicted = nil
			d.pool.readmit(w)
		}
	}
}

// withoutSlot says what follows when a wait for the limiter fails with err.
func (d *delayer) withoutSlot(drainCtx context.Context, m *message, err error) result {
	switch {
	case errors.Is(err, flow.ErrHeldBack):
	case !errors.Is(err, flow.ErrHeldTooLong):
		return settleAs(dispositionReturned)
	case d.tryMove(drainCtx, m, config.ReturnStep):
		return settleAs(dispositionDelayed)
	}
	return result{}
}

// avoidDeliveryLimit returns a delivery through a wait queue if it has had returnsLimit returns, or would come straight back. One
// that follows a job leaves its source queue in any case, because a requeue may put it behind the backlog.
func (d *delayer) avoidDeliveryLimit(abortCtx, drainCtx context.Context, m *message, returnsLimit int64) result {
	mustMove := broker.DeliveryCount(m.Delivery) >= returnsLimit || m.isFollowing() && !m.job.inWorkQueue ||
		errors.Is(context.Cause(drainCtx), errConsumerTimeout)
	if mustMove && !errors.Is(context.Cause(drainCtx), session.ErrEnded) {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(abortCtx), finalMoveTimeout) // also after a POST was cut off
		defer cancel()
		if d.move(ctx, m, config.ReturnStep) {
			return settleAs(dispositionDelayed)
		}
	}
	return settleAs(dispositionReturned)
}

// stepFor returns the longest TTL that does not exceed delay, or 0. It skips RETRY_HOLD, which can be so short that the message
// would circle constantly.
func (d *delayer) stepFor(delay time.Duration) (step time.Duration) {
	for _, s := range d.steps {
		if s > d.cfg.Retry.Hold && s <= delay {
			step = s
		}
	}
	return step
}

// tryMove is tryMoveWithin for a message that can also wait here.
func (d *delayer) tryMove(drainCtx context.Context, m *message, step time.Duration) bool {
	return d.tryMoveWithin(drainCtx, m, step, moveTimeout)
}

// tryMoveWithin is move, unless that is likely to fail or takes too long.
func (d *delayer) tryMoveWithin(drainCtx context.Context, m *message, step, timeout time.Duration) bool {
	d.mu.Lock()
	coolingDown := time.Now().Before(d.noMovesUntil)
	d.mu.Unlock()
	if drainCtx.Err() != nil || d.publisher.IsBlocked() || coolingDown {
		return false
	}
	ctx, cancel := context.WithTimeoutCause(drainCtx, timeout, fmt.Errorf("no confirm within %v", timeout))
	defer cancel()
	return d.move(ctx, m, step)
}

// move publishes a copy to a wait queue and reports whether the broker confirmed it. The caller then acks the delivery.
// A message that follows a job goes to the work queue whatever the step, so that it never queues behind the backlog.
func (d *delayer) move(ctx context.Context, m *message, step time.Duration) bool {
	if d.cfg.Ordering.Enabled() && (step != config.ReturnStep || m.mayLackBody() || !m.hasVerdict()) {
		return false // it would lose its position. A dead message has none, and one wait queue
	}
	msg := republish.DelayedCopy(m.Delivery, m.firstSeen)
	if m.lookups > 0 {
		msg.Headers[republish.LookupsHeader] = int64(m.lookups)
	}
	m.putUnclaimedCounts(msg.Headers)
	to := broker.WaitQueue(d.cfg.Name, step)
	if m.isFollowing() {
		to, msg.Priority = broker.WorkQueue(d.cfg.Name), 0 // running jobs take turns
		msg.Headers[republish.JobHeader] = int64(m.job.attempt)
	}
	frameSize, err := d.publisher.FrameSize(ctx)
	if err == nil {
		if !republish.FitsWaitQueue(msg, to.Queue, frameSize) {
			return false // the next attempt needs all headers
		}
		err = d.publisher.Publish(ctx, to, msg)
	}
	interruptions := []error{session.ErrEnded, ErrDraining, errServiceDown, flow.ErrPaused, ErrGraceOver, publish.ErrClosing, errConsumerTimeout}
	d.mu.Lock()
	defer d.mu.Unlock()
	switch {
	case err == nil:
		d.cooldowns.Reset()
		d.noMovesUntil = time.Time{}
		d.dependency.Up()
	case errors.Is(err, publish.ErrTooLarge): // other messages can still move
		d.dependency.Down(err)
	case !slices.ContainsFunc(interruptions, func(target error) bool { return errors.Is(err, target) }):
		if now := time.Now(); now.After(d.noMovesUntil) { // simultaneous failures count once
			d.noMovesUntil = now.Add(d.cooldowns.Next())
		}
		d.dependency.Down(err)
	}
	return err == nil
}

// addWaiting clears a reported failure once no delivery waits, because no move would show that the problem is gone.
func (d *delayer) addWaiting(delta int64) {
	if d.waiting.Add(delta) == 0 {
		d.dependency.Up()
	}
}
