package flow

import (
	"container/list"
	"context"
	"sync"
	"time"

	"rabbitonce/forward"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/flow/brake"
)

const (
	rampStep     = 100 * time.Millisecond // the slots double this often, so that a slow service ramps up too
	rampGain     = 3                      // slots added by each success
	maxDoublings = 30                     // keeps the doubled number within an int

	// maxOvertakes ends the precedence of the newest waiters if none of them begins a pause, as duplicates and 429 do not.
	maxOvertakes = 16

	// maxSlotWait limits the wait for a slot under the brake. It is checked after each wait of the brake, so up to
	// one pause late. Half of the broker's consumer timeout of 30 minutes is still left then.
	maxSlotWait = config.LongestHold - brake.LongestPause
)

// throttle hands out worker slots in order of arrival. Whenever the service comes up, the number of slots ramps up from
// one, to spare a cold service. After repeated failures, the brake limits them: see brake.go.
type throttle struct {
	maxSlots int
	prefetch int
	brake    *brake.Brake // its level changes only under mu

	mu         sync.Mutex
	inUse      int
	waiting    list.List   // of *waiter, oldest first
	waiterPool sync.Pool   // of *waiter, for reuse
	grantTimer *time.Timer // fires when the limit rises; nil until needed

	ramping       bool
	rampStart     time.Time // zero until the first slot is requested
	rampSuccesses int

	overtakes  int            // slots in a row that went to the newest waiter
	lastResult forward.Result // of the brake's last failure, for its hint
}

// waiter is a delivery that waits for a worker slot.
type waiter struct {
	granted   chan error // receives nil with a slot, ErrHeldTooLong or brake.ErrPassedOver
	since     time.Time
	candidate *brake.Candidate // may be nil
}

func newThrottle(maxSlots int, b *brake.Brake) *throttle {
	t := &throttle{
		maxSlots: maxSlots,
		brake:    b,
		ramping:  maxSlots > 1,
		waiterPool: sync.Pool{
			New: func() any { return &waiter{granted: make(chan error, 1)} },
		},
	}

	t.brake.OnLetGo(t.grant)
	return t
}

// acquire waits for a worker slot. It fails if ctx ends, or with ErrHeldTooLong if the brake is on and the delivery has
// waited too long since waitingSince.
func (t *throttle) acquire(ctx context.Context, waitingSince time.Time, candidate *brake.Candidate) error {
	t.mu.Lock()
	if t.heldTooLongLocked(waitingSince) {
		t.mu.Unlock()
		return ErrHeldTooLong
	}

	limit, _ := t.limitLocked()
	if t.waiting.Len() == 0 && t.inUse < limit { // a free slot, and no earlier waiter to overtake
		t.inUse++
		t.mu.Unlock()
		return nil
	}

	w := t.waiterPool.Get().(*waiter)
	defer t.waiterPool.Put(w)

	w.since = waitingSince
	w.candidate = candidate
	defer func() { w.candidate = nil }() // the pool must not keep a message in memory

	element := t.waiting.PushBack(w)
	t.grantLocked()
	t.mu.Unlock()

	select {
	case err := <-w.granted:
		return err
	case <-ctx.Done():
		t.cancelWait(w, element)
		return context.Cause(ctx)
	}
}

// cancelWait removes a waiter that gives up from the list. If it was granted a slot at the same moment, that slot is
// freed for the next waiter.
func (t *throttle) cancelWait(w *waiter, element *list.Element) {
	t.mu.Lock()
	defer t.mu.Unlock()

	select {
	case err := <-w.granted: // the waiter has left the list already
		if err == nil {
			t.inUse--
			t.grantLocked()
		}
	default:
		t.waiting.Remove(element)
	}
}

// heldTooLongLocked reports whether the brake holds all messages, and a wait has exceeded maxSlotWait.
func (t *throttle) heldTooLongLocked(since time.Time) bool {
	return t.brake.InForce() == brake.All && time.Since(since) > maxSlotWait
}

// release frees a worker slot.
func (t *throttle) release() {
	t.mu.Lock()
	defer t.mu.Unlock()

	t.inUse--
	t.grantLocked()
}

// isAtFullSpeed reports whether the ramp is over and the brake is off.
func (t *throttle) isAtFullSpeed() bool {
	t.mu.Lock()
	defer t.mu.Unlock()

	return !t.ramping && t.brake.Level() == brake.Off
}

// restartRamp lowers the limit to one slot, from where it rises again.
func (t *throttle) restartRamp() {
	t.mu.Lock()
	defer t.mu.Unlock()

	t.restartRampLocked()
}

func (t *throttle) restartRampLocked() {
	t.ramping = t.maxSlots > 1
	t.rampStart = time.Time{}
	t.rampSuccesses = 0
}

// stop stops the throttle's timer.
func (t *throttle) stop() {
	t.mu.Lock()
	defer t.mu.Unlock()

	if t.grantTimer != nil {
		t.grantTimer.Stop()
	}
}

func (t *throttle) grant() {
	t.mu.Lock()
	defer t.mu.Unlock()

	t.grantLocked()
}

// grantLocked gives free slots to the next waiters, and fails those that the brake has held too long. If waiters
// remain, it schedules itself for when the limit rises.
func (t *throttle) grantLocked() {
	if t.waiting.Len() == 0 {
		return
	}

	limit, risesIn := t.limitLocked()
	for t.waiting.Len() > 0 && t.inUse < limit {
		t.inUse++
		t.wakeLocked(t.nextLocked(), nil) // no error: the waiter has the slot
	}
	for t.waiting.Len() > 0 && t.heldTooLongLocked(t.oldestLocked().since) {
		t.wakeLocked(t.waiting.Front(), ErrHeldTooLong)
	}

	if t.waiting.Len() == 0 || risesIn == 0 {
		return
	}
	if t.grantTimer == nil {
		t.grantTimer = time.AfterFunc(risesIn, t.grant)
	} else {
		t.grantTimer.Reset(risesIn)
	}
}

// oldestLocked returns the first waiter. The list must not be empty.
func (t *throttle) oldestLocked() *waiter {
	return t.waiting.Front().Value.(*waiter)
}

// nextLocked returns the waiter that gets the next slot: the oldest, unless the brake wants to try the newest.
func (t *throttle) nextLocked() *list.Element {
	if t.passesOverLocked() {
		return t.newestLocked()
	}

	if t.brake.State().NewestNext && t.overtakes < maxOvertakes {
		t.overtakes++
		return t.waiting.Back()
	}

	t.overtakes = 0
	return t.waiting.Front()
}

// wakeLocked removes a waiter from the list, and makes its call of acquire return result.
func (t *throttle) wakeLocked(element *list.Element, result error) {
	w := t.waiting.Remove(element).(*waiter)
	w.granted <- result
}

// limitLocked returns how many slots may be in use now, and when that number rises. risesIn is 0 if time alone does not
// raise it.
func (t *throttle) limitLocked() (limit int, risesIn time.Duration) {
	limit = t.maxSlots
	if t.ramping {
		limit, risesIn = t.advanceRampLocked()
	}

	if allowed, pauseLeft := t.brake.Slots(); allowed <= limit {
		return allowed, pauseLeft
	}
	return limit, risesIn
}

// advanceRampLocked returns how many slots the ramp allows now, and the time until its next step. The number grows with
// time or with successes, whichever is faster. The ramp begins with the first call, and ends at maxSlots.
func (t *throttle) advanceRampLocked() (limit int, risesIn time.Duration) {
	if t.rampStart.IsZero() {
		t.rampStart = time.Now()
	}

	elapsed := time.Since(t.rampStart)
	doublings := min(int(elapsed/rampStep), maxDoublings)
	byTime := 1 << doublings
	bySuccesses := 1 + rampGain*t.rampSuccesses

	limit = max(byTime, bySuccesses)
	if limit >= t.maxSlots {
		t.ramping = false
		return t.maxSlots, 0
	}

	nextDoubling := time.Duration(doublings+1) * rampStep
	return limit, nextDoubling - elapsed
}
