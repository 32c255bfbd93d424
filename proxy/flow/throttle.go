package flow

import (
	"container/list"
	"context"
	"sync"
	"time"

	"rabbitonce/proxy/config"
)

const (
	rampStep     = 100 * time.Millisecond // the slots double this often, so that a slow service ramps up too
	rampGain     = 3                      // slots added by each success
	maxDoublings = 30                     // keeps the doubled number within an int

	// unprovenSlots limits the messages in flight plus the failed ones before the first success.
	unprovenSlots = 4

	// maxSlotWait limits the wait for a slot under the brake. It is checked after each wait of the brake, so up to
	// maxBrakeWait late. Half of the broker's consumer timeout of 30 minutes is still left then.
	maxSlotWait = config.LongestHold - maxBrakeWait
)

// throttle hands out worker slots in order of arrival. Whenever the service comes up, the number of slots ramps up from
// one, to spare a cold service. After repeated failures, the brake limits them: see brake.go.
type throttle struct {
	maxSlots   int
	brakeAfter int // FORWARD_BRAKE_AFTER; 0 never brakes

	mu         sync.Mutex
	inUse      int
	waiting    list.List   // of *waiter, oldest first
	waiterPool sync.Pool   // of *waiter, for reuse
	grantTimer *time.Timer // fires when the limit rises; nil until needed

	ramping       bool
	rampStart     time.Time // zero until the first slot is requested
	rampSuccesses int

	hasSucceeded bool // a message has succeeded since the process started
	streak       failureStreak
	brake        *brake     // nil while the brake is off
	exemption    *exemption // nil unless an operator has released the brake
}

// waiter is a delivery that waits for a worker slot.
type waiter struct {
	granted chan error // receives nil with a slot, or ErrHeldTooLong
	since   time.Time
}

func newThrottle(maxSlots, brakeAfter int) *throttle {
	return &throttle{
		maxSlots:   maxSlots,
		brakeAfter: brakeAfter,
		ramping:    maxSlots > 1,
		waiterPool: sync.Pool{
			New: func() any { return &waiter{granted: make(chan error, 1)} },
		},
	}
}

// acquire waits for a worker slot. It fails if ctx ends, or with ErrHeldTooLong if the brake is on and the delivery has
// waited too long since waitingSince.
func (t *throttle) acquire(ctx context.Context, waitingSince time.Time) error {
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

// heldTooLongLocked reports whether the brake is on and a wait that began at since has exceeded maxSlotWait.
func (t *throttle) heldTooLongLocked(since time.Time) bool {
	return t.brake != nil && time.Since(since) > maxSlotWait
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

	return !t.ramping && t.brake == nil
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

// grantLocked gives free slots to the oldest waiters, and fails those that the brake has held too long. If waiters
// remain, it schedules itself for when the limit rises.
func (t *throttle) grantLocked() {
	if t.waiting.Len() == 0 {
		return
	}

	limit, risesIn := t.limitLocked()
	for t.waiting.Len() > 0 && t.inUse < limit {
		t.inUse++
		t.wakeOldestLocked(nil) // no error: the waiter has the slot
	}
	for t.waiting.Len() > 0 && t.heldTooLongLocked(t.oldestLocked().since) {
		t.wakeOldestLocked(ErrHeldTooLong)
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

// wakeOldestLocked removes the first waiter from the list, and makes its call of acquire return result.
func (t *throttle) wakeOldestLocked(result error) {
	oldest := t.waiting.Remove(t.waiting.Front()).(*waiter)
	oldest.granted <- result
}

// limitLocked returns how many slots may be in use now, and when that number rises. risesIn is 0 if time alone does not
// raise it.
func (t *throttle) limitLocked() (limit int, risesIn time.Duration) {
	if t.brake != nil {
		// The brake allows no message during its wait, and one message after it.
		if waitLeft := time.Until(t.brake.until); waitLeft > 0 {
			return 0, waitLeft
		}
		return 1, 0
	}

	limit = t.maxSlots
	if t.ramping {
		limit, risesIn = t.advanceRampLocked()
	}

	// Until a success shows that the settings work, only a few messages are put at risk.
	brakeIsEnabled := t.brakeAfter > 0
	if !t.hasSucceeded && brakeIsEnabled {
		unprovenLimit := max(unprovenSlots-t.streak.length, 1) // each failure takes a slot away, but not the last
		if limit >= unprovenLimit {
			return unprovenLimit, 0
		}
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
