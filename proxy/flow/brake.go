package flow

import (
	"net/http"
	"strings"
	"time"

	"rabbitonce/forward"
	"rabbitonce/proxy/backoff"
	"rabbitonce/proxy/status"
)

// The brake keeps a wrong setting from emptying a queue into the dead letters. After FORWARD_BRAKE_AFTER failures in a
// row, the queue processes one message at a time, with growing waits, until a message succeeds. For a run of bad
// messages the waits stay short (shapes.go), or an operator ends them (brake_release.go).
const (
	// brakeEarly failures in a row are enough before the first success, or if none of them led to a request. A wrong
	// setting is then more likely than that many bad messages.
	brakeEarly = 3

	// The wait between two messages doubles from firstBrakeWait to maxBrakeWait.
	firstBrakeWait = 15 * time.Second
	maxBrakeWait   = 5 * time.Minute

	// conflictsForHint is the number of 409 responses in a row after which the operator gets conflictHint.
	conflictsForHint = 3
)

// failureStreak describes the failures since the last success, or since an operator released the brake.
type failureStreak struct {
	length   int
	unsent   int       // how many of the latest failures had no request
	cutOffAt time.Time // when the streak began, if its first request got no response
	evidence evidence
}

// add extends the streak by f, and reports whether bad messages are a likelier cause of f than the service.
func (s *failureStreak) add(f Failure, now time.Time) (blamesMessages bool) {
	if s.length == 0 && f.wasCutOff() {
		s.cutOffAt = now
	}
	s.length++

	if f.wasSent() {
		s.unsent = 0
	} else {
		s.unsent++
	}

	return s.evidence.add(f)
}

// brake is the state of the brake while it is on.
type brake struct {
	since        time.Time
	until        time.Time // the end of the current wait, before which no slot is granted
	last         Failure
	hadSucceeded bool // a message had succeeded before the brake came on
	waits        backoff.Backoff
}

// isWaiting reports whether the wait between two messages is still running.
func (b *brake) isWaiting(now time.Time) bool { return now.Before(b.until) }

// hint returns advice about the last failure. It does not blame the settings for rejections if they have worked before.
func (b *brake) hint() string {
	hint := b.last.hint()
	if b.hadSucceeded && strings.HasPrefix(hint, rejectHint) {
		return laterRejectHint
	}
	return hint
}

// RecordSuccess notes that a message has succeeded, which releases the brake and advances the ramp.
func (l *Limiter) RecordSuccess() {
	l.conflicts.Store(0)
	l.showConflictHint.Store(false)

	brakeReleased := l.throttle.recordSuccess()
	if brakeReleased {
		l.opts.Log.Info("a message succeeded: back to normal speed")
	}
}

// RecordResponse counts a failed request towards the brake. Call it before releasing the slot, so that the brake
// applies to the next message. An unreachable service does not count, because its gate pauses the queue. Neither does a
// service that asks to slow down.
func (l *Limiter) RecordResponse(res forward.Result, began time.Time) {
	l.RecordResponseTo(nil, res, began)
}

// RecordResponseTo is like [Limiter.RecordResponse], but also learns which kinds of messages succeed and which fail.
// shape computes a value that is equal for messages of one kind. It may be nil.
func (l *Limiter) RecordResponseTo(shape func() uint64, res forward.Result, began time.Time) {
	useShapes := shape != nil && l.throttle.brakeAfter > 0 // shapes serve only the brake

	switch res.Outcome {
	case forward.Done:
		if useShapes {
			l.goodShapes.learn(began, shape)
		}
		return
	case forward.Accepted:
		l.throttle.recordAccepted()
		return
	case forward.Unreachable: // the service's gate pauses the queue instead
		return
	}

	// A service that asks to slow down is not failing, so that does not count towards the brake.
	if !asksToSlowDown(res) {
		failure := failureOf(res, began)
		if useShapes && contentCanCause(res) {
			failure.shape = shape()
			failure.unfamiliar = l.goodShapes.isUnfamiliar(failure.shape)
		}
		l.RecordFailure(failure)
	}

	l.countConflicts(res)
}

// asksToSlowDown reports whether the service deferred a message with Retry-After, 429 or 503.
func asksToSlowDown(res forward.Result) bool {
	if res.Outcome != forward.Defer {
		return false
	}
	return res.RetryAfter > 0 || res.Status == http.StatusTooManyRequests || res.Status == http.StatusServiceUnavailable
}

// countConflicts counts the 409 responses in a row that deferred a message. After a few it warns the operator, because
// the service may mean by 409 that the work is done.
func (l *Limiter) countConflicts(res forward.Result) {
	isConflict := res.Outcome == forward.Defer && res.Status == http.StatusConflict
	if !isConflict {
		l.conflicts.Store(0)
		return
	}

	inARow := l.conflicts.Add(1)
	if inARow == conflictsForHint {
		l.showConflictHint.Store(true)
		l.opts.Log.Warn("the service has answered 409 several times in a row",
			"in_a_row", conflictsForHint, "hint", conflictHint)
	}
}

// RecordFailure counts a failure towards the brake, and logs a warning if that turns the brake on.
func (l *Limiter) RecordFailure(f Failure) {
	brakeEngaged := l.throttle.recordFailure(f)
	if !brakeEngaged {
		return
	}

	state := l.Brake()
	if state == nil { // a success has released the brake meanwhile
		return
	}
	l.opts.Log.Warn("too many messages failed in a row: processing one at a time until one succeeds",
		"in_a_row", state.InARow, "last", state.Last, "hint", state.Hint, "service", l.opts.Target)
}

// SkipBrakeWait lets the next message be tried now. The brake stays on until a message succeeds.
func (l *Limiter) SkipBrakeWait() {
	skipped := l.throttle.skipBrakeWait()
	if skipped {
		l.opts.Log.Info("the brake's pause was ended on request: the next message is tried now")
	}
}

// Brake returns the state of the brake, or nil while it is off.
func (l *Limiter) Brake() *status.Brake {
	state, inARow := l.throttle.brakeState()
	if state == nil {
		return nil
	}

	return &status.Brake{
		Since:   state.since.UTC(),
		Next:    state.until.UTC(),
		InARow:  inARow,
		Last:    state.last.String(),
		Hint:    state.hint(),
		Failure: state.last.description(),
	}
}

// NextAttempt returns due, or the end of the brake's wait if that is later.
func (l *Limiter) NextAttempt(due time.Time) time.Time {
	state, _ := l.throttle.brakeState()
	if state != nil && state.until.After(due) {
		return state.until.UTC()
	}
	return due
}

// Hint returns advice after repeated 409 responses, otherwise "".
func (l *Limiter) Hint() string {
	if l.showConflictHint.Load() {
		return conflictHint
	}
	return ""
}

// recordSuccess ends the streak of failures and advances the ramp. The ramp is the gradual rise in the number of worker
// slots. If the brake was on, the success releases it, and the ramp starts again.
func (t *throttle) recordSuccess() (brakeReleased bool) {
	t.mu.Lock()
	defer t.mu.Unlock()

	isFirstSuccess := !t.hasSucceeded
	t.hasSucceeded = true

	brakeReleased = t.brake != nil
	t.resetBrakeLocked()

	if brakeReleased {
		t.restartRampLocked()
	} else if t.ramping {
		t.rampSuccesses++
	}

	limitMayHaveRisen := isFirstSuccess || t.ramping || brakeReleased
	if limitMayHaveRisen {
		t.grantLocked()
	}
	return brakeReleased
}

// resetBrakeLocked turns the brake off and forgets all failures.
func (t *throttle) resetBrakeLocked() {
	t.streak = failureStreak{}
	t.brake = nil
	t.exemption = nil
}

// recordAccepted advances the ramp after the service has accepted a job.
//
// The job's outcome counts only when it is reported, so under the brake the next wait begins now. Otherwise a service
// that accepts every message and fails it later would not be slowed down.
func (t *throttle) recordAccepted() {
	t.mu.Lock()
	defer t.mu.Unlock()

	t.rampSuccesses++

	now := time.Now()
	if t.brake != nil && !t.brake.isWaiting(now) {
		t.brake.until = now.Add(t.brake.waits.Next())
	}
	t.grantLocked()
}

// recordFailure adds f to the streak of failures, and reports whether that turned the brake on. While the brake is on,
// a failure begins its next wait.
func (t *throttle) recordFailure(f Failure) (brakeEngaged bool) {
	t.mu.Lock()
	defer t.mu.Unlock()

	now := time.Now()
	if t.ignoresLocked(f) {
		return false
	}
	blamesMessages := t.streak.add(f, now)

	if t.brake == nil {
		if !t.shouldBrakeLocked() {
			return false
		}
		t.brake = &brake{
			since:        now,
			hadSucceeded: t.hasSucceeded,
			waits:        backoff.Backoff{First: firstBrakeWait, Last: maxBrakeWait},
		}
		brakeEngaged = true
	}

	t.brake.last = f
	if t.brake.isWaiting(now) { // the request was already in flight when the wait began
		return brakeEngaged
	}

	if blamesMessages { // the service is probably fine, so a short wait is enough
		t.streak.evidence.shortPauses++
		t.brake.until = now.Add(shortPause)
	} else {
		t.brake.until = now.Add(t.brake.waits.Next())
	}
	t.grantLocked() // sets the timer that grants a slot when the wait ends
	return brakeEngaged
}

// ignoresLocked reports whether f does not count towards the brake.
func (t *throttle) ignoresLocked(f Failure) bool {
	if t.exemption != nil && t.exemption.covers(f) { // an operator has released the brake for such failures
		return true
	}

	// The restart of a working service counts once, however many requests it cuts off.
	cutOffWithFirst := f.wasCutOff() && t.streak.length > 0 && f.Began.Before(t.streak.cutOffAt)
	return t.hasSucceeded && cutOffWithFirst
}

// shouldBrakeLocked reports whether the streak of failures is long enough to turn the brake on.
func (t *throttle) shouldBrakeLocked() bool {
	if t.brakeAfter == 0 { // the brake is disabled
		return false
	}

	// A short streak is enough in these two cases, because they point to a wrong setting.
	failsFromTheStart := !t.hasSucceeded && t.streak.length >= brakeEarly
	failsWithoutRequests := t.streak.unsent >= brakeEarly
	return t.streak.length >= t.brakeAfter || failsFromTheStart || failsWithoutRequests
}

// holdsBack reports whether the brake forbids the holder of a slot to start its request. The brake allows a request
// only after its wait, and only while no other slot is in use.
func (t *throttle) holdsBack() bool {
	t.mu.Lock()
	defer t.mu.Unlock()

	if t.brake == nil {
		return false
	}
	otherSlotsInUse := t.inUse > 1
	return otherSlotsInUse || t.brake.isWaiting(time.Now())
}

// skipBrakeWait ends the brake's current wait. It returns false if no wait is running.
func (t *throttle) skipBrakeWait() (skipped bool) {
	t.mu.Lock()
	defer t.mu.Unlock()

	now := time.Now()
	if t.brake == nil || !t.brake.isWaiting(now) {
		return false
	}

	t.brake.until = now
	t.grantLocked()
	return true
}

// brakeState returns a copy of the brake, which is nil while the brake is off, and the number of failures in a row.
func (t *throttle) brakeState() (state *brake, inARow int) {
	t.mu.Lock()
	defer t.mu.Unlock()

	if t.brake != nil {
		state = new(*t.brake)
	}
	return state, t.streak.length
}
