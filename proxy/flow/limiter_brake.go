package flow

import (
	"net/http"
	"time"

	"rabbitonce/forward"
	"rabbitonce/proxy/flow/brake"
	"rabbitonce/proxy/status"
	"rabbitonce/proxy/status/failure"
	"rabbitonce/proxy/status/hint"
)

// This file tells the brake what has happened, and tells the operator what the brake does. Package brake has the rules.

// conflictsForHint is the number of 409 responses in a row after which the operator gets hint.Conflict.
const conflictsForHint = 3

// RecordSuccess notes that a message has succeeded, which releases the brake and advances the ramp.
func (l *Limiter) RecordSuccess() {
	l.conflicts.Store(0)
	l.showConflictHint.Store(false)

	l.throttle.recordSuccess()
}

// RecordAttempt counts a failed request towards the brake. Call it before releasing the slot, so that the brake
// applies to the next message. An unreachable service does not count, because its gate pauses the queue. Neither does a
// service that asks to slow down.
func (l *Limiter) RecordAttempt(attempt brake.Attempt, res forward.Result, began time.Time) {
	switch res.Outcome {
	case forward.Unreachable:
		return
	case forward.Done:
		l.Brake.NoteTaken()
		return
	case forward.Accepted:
		l.Brake.NoteTaken()
		l.throttle.recordAccepted(attempt)
		return
	}

	if !asksToSlowDown(res) {
		attempt.Began = began
		l.recordFailure(attempt, failure.OfRequest(res), res)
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
		l.opts.NoteChange()
	}
}

// RecordFailure counts a failure without a response towards the brake.
func (l *Limiter) RecordFailure(attempt brake.Attempt, f failure.Failure) {
	l.recordFailure(attempt, f, forward.Result{})
}

func (l *Limiter) recordFailure(attempt brake.Attempt, f failure.Failure, res forward.Result) {
	holdsMore := l.throttle.recordFailure(attempt, f, res)
	if holdsMore {
		l.opts.NoteChange()
	}
}

// ReleaseBrake turns the brake off, if it is on. Failures like the last one then pass at full speed, until a message
// succeeds or 15 minutes are over.
func (l *Limiter) ReleaseBrake() {
	last, released := l.throttle.releaseBrake()
	if released {
		l.opts.Log.Warn("the brake was released on request: failures like the last one pass until a message succeeds",
			"last", last.String(), "at_most", brake.ExemptionTime.String(),
			"hint", "these messages can now become dead letters at full speed: if the service is at fault, pause the queue")
	}
}

// SkipBrakeWait lets the next message be tried now. The brake stays on until a message succeeds.
func (l *Limiter) SkipBrakeWait() {
	skipped := l.throttle.skipBrakeWait()
	if skipped {
		l.opts.Log.Info("the brake's pause was ended on request: the next message is tried now")
	}
}

// BrakeStatus returns the state of the brake, or nil while it is off or has nothing to hold.
func (l *Limiter) BrakeStatus() *status.Brake {
	state, lastResult := l.throttle.brakeState()
	if !state.Holding {
		return nil
	}

	setup := l.Hints
	setup.HasWorked = state.Proven
	setup.HasSpokenHTTP = l.opts.HasSpokenHTTP()

	return &status.Brake{
		Holds:   state.Level.String(),
		LetGo:   state.LetGo,
		Since:   state.Since.UTC(),
		Next:    state.Next.UTC(),
		InARow:  state.InARow,
		Last:    state.Last.String(),
		Hint:    setup.ForFailure(state.Last, lastResult),
		Failure: state.Last,

		Timed:  l.Brake.HoldsForRejections(),
		Unkept: state.Unkept,
	}
}

// NextAttempt returns due, or the end of the brake's pause if that is known to delay the attempt.
func (l *Limiter) NextAttempt(due time.Time) time.Time {
	state := l.Brake.State()

	isHeld := l.Brake.InForce() == brake.All || due.Before(time.Now())
	if isHeld && state.Next.After(due) {
		return state.Next.UTC()
	}
	return due
}

// Hint returns advice after repeated 409 responses, otherwise "".
func (l *Limiter) Hint() string {
	if l.showConflictHint.Load() {
		return hint.Conflict
	}
	return ""
}

// recordSuccess releases the brake and advances the ramp. The ramp is the gradual rise in the number of worker slots.
// It starts again if the brake held all messages.
func (t *throttle) recordSuccess() {
	t.mu.Lock()
	defer t.mu.Unlock()

	held := t.brake.InForce()
	t.brake.RecordSuccess()

	if held == brake.All {
		t.restartRampLocked()
	} else if t.ramping {
		t.rampSuccesses++
	}

	t.grantLocked()
}

// recordAccepted advances the ramp after the service has accepted a job.
func (t *throttle) recordAccepted(attempt brake.Attempt) {
	t.mu.Lock()
	defer t.mu.Unlock()

	t.rampSuccesses++
	t.brake.RecordAccepted(attempt)
	t.grantLocked()
}

// recordFailure counts f towards the brake, and reports whether the brake now holds more than before.
func (t *throttle) recordFailure(attempt brake.Attempt, f failure.Failure, res forward.Result) (holdsMore bool) {
	t.mu.Lock()
	defer t.mu.Unlock()

	before := t.brake.State()
	counts := t.brake.RecordFailure(attempt, f)
	if !counts {
		return false
	}

	t.lastResult = res
	t.notePauseLocked(before)
	t.grantLocked() // sets the timer that grants a slot when a pause ends
	return t.brake.Level() > before.Level
}

// releaseBrake calls [brake.Brake.Release], and starts the ramp again.
func (t *throttle) releaseBrake() (last failure.Failure, released bool) {
	t.mu.Lock()
	defer t.mu.Unlock()

	last, released = t.brake.Release()
	if released {
		t.restartRampLocked()
		t.grantLocked()
	}
	return last, released
}

// holdsBack reports whether the brake forbids the holder of a slot to start its request. While the brake holds all
// messages, it allows a request only after its pause, and only while no other slot is in use.
func (t *throttle) holdsBack() bool {
	if t.brake.InForce() != brake.All {
		return false
	}

	t.mu.Lock()
	defer t.mu.Unlock()

	limit, pauseLeft := t.brake.Slots()
	return pauseLeft > 0 || t.inUse > limit
}

// skipBrakeWait ends the brake's current pauses. It returns false if none is running.
func (t *throttle) skipBrakeWait() (skipped bool) {
	t.mu.Lock()
	defer t.mu.Unlock()

	skipped = t.brake.EndPauses()
	t.grantLocked()
	return skipped
}

// brakeState returns the state of the brake, and the result behind its last failure.
func (t *throttle) brakeState() (brake.State, forward.Result) {
	t.mu.Lock()
	defer t.mu.Unlock()

	state := t.brake.State()
	if state.Level == brake.All && t.inUse > 0 { // the one request that it allows may take long
		state.Holding = true
	}
	return state, t.lastResult
}
