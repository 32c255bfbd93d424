package flow

import (
	"net/http"
	"strings"
	"time"

	"rabbitonce/forward"
	"rabbitonce/proxy/backoff"
	"rabbitonce/proxy/status"
)

// The brake keeps a wrong setting from emptying a queue into the dead letters. After FORWARD_BRAKE_AFTER failures in a row the queue
// processes one message at a time, with growing waits, until one succeeds. For a run of bad messages the waits stay short
// (unfamiliar.go), or an operator ends them (release.go).
const (
	// brakeEarly failures in a row are enough before the first success, or if none of them led to a request: a wrong setting is
	// then more likely than that many bad messages.
	brakeEarly = 3
	brakeFirst = 15 * time.Second
	brakeLast  = 5 * time.Minute

	conflictsForHint = 3 // 409 responses in a row
)

// run is the state of the failures in a row. A success ends it.
type run struct {
	streak   int       // how many there are
	unsent   int       // how many of the latest ones had no request
	cutOffAt time.Time // when a streak last began with a request that got no response
	evidence evidence
	brake    *brake   // nil while off
	released *release // nil unless an operator has released the brake
}

type brake struct {
	since, until time.Time // no slot is granted before until
	last         Failure
	proven       bool // a message had succeeded before
	waits        backoff.Backoff
}

// hint does not blame a setting for rejections if the same settings have worked.
func (b *brake) hint() string {
	hint := b.last.hint()
	if b.proven && strings.HasPrefix(hint, rejectHint) {
		return laterRejectHint
	}
	return hint
}

// RecordSuccess releases the brake and advances the ramp.
func (l *Limiter) RecordSuccess() {
	l.conflicts.Store(0)
	l.hinting.Store(false)
	if l.throttle.recordSuccess() {
		l.opts.Log.Info("a message succeeded: back to normal speed")
	}
}

// RecordResponse counts a failed request towards the brake. Call it before releasing the slot, so that the brake applies to the next
// message. An unreachable service does not count, because its gate pauses the queue. Neither does a service that asks to slow down.
func (l *Limiter) RecordResponse(res forward.Result, began time.Time) {
	l.RecordResponseTo(nil, res, began)
}

// RecordResponseTo is [Limiter.RecordResponse] for a message whose shape can be asked for. Messages of one kind have the same shape.
func (l *Limiter) RecordResponseTo(shape func() uint64, res forward.Result, began time.Time) {
	shaped := shape != nil && l.throttle.brakeAfter > 0
	if shaped && res.Outcome == forward.Done {
		l.good.learn(began, shape)
	}
	if res.Outcome == forward.Accepted {
		l.throttle.recordAccepted()
		return
	}
	if res.Outcome == forward.Done || res.Outcome == forward.Unreachable {
		return
	}
	deferred := res.Outcome == forward.Defer
	slowDown := res.RetryAfter > 0 || res.Status == http.StatusTooManyRequests || res.Status == http.StatusServiceUnavailable
	if !deferred || !slowDown {
		f := failureOf(res, began)
		if shaped && blamesMessage(res) {
			f.shape = shape()
			f.unfamiliar = l.good.lacks(f.shape)
		}
		l.RecordFailure(f)
	}
	if !deferred || res.Status != http.StatusConflict {
		l.conflicts.Store(0)
	} else if l.conflicts.Add(1) == conflictsForHint {
		l.hinting.Store(true)
		l.opts.Log.Warn("the service has answered 409 several times in a row", "in_a_row", conflictsForHint, "hint", conflictHint)
	}
}

// RecordFailure counts a failure towards the brake.
func (l *Limiter) RecordFailure(f Failure) {
	if !l.throttle.recordFailure(f) {
		return
	}
	if b := l.Brake(); b != nil { // unless a success has released it already
		l.opts.Log.Warn("too many messages failed in a row: processing one at a time until one succeeds",
			"in_a_row", b.InARow, "last", b.Last, "hint", b.Hint, "service", l.opts.Target)
	}
}

// SkipBrakeWait lets the next message be tried now. The brake stays on until one succeeds.
func (l *Limiter) SkipBrakeWait() {
	if l.throttle.skipBrakeWait() {
		l.opts.Log.Info("the brake's pause was ended on request: the next message is tried now")
	}
}

// Brake returns the state of the brake, or nil while it is off.
func (l *Limiter) Brake() *status.Brake {
	b, streak := l.throttle.brakeState()
	if b == nil {
		return nil
	}
	return &status.Brake{Since: b.since.UTC(), Next: b.until.UTC(), InARow: streak, Last: b.last.String(), Hint: b.hint(), Failure: b.last.described()}
}

// NextAttempt returns due, or the end of the brake's wait if that is later.
func (l *Limiter) NextAttempt(due time.Time) time.Time {
	if b, _ := l.throttle.brakeState(); b != nil && b.until.After(due) {
		return b.until.UTC()
	}
	return due
}

// Hint returns advice after repeated 409 responses, otherwise "".
func (l *Limiter) Hint() string {
	if l.hinting.Load() {
		return conflictHint
	}
	return ""
}

func (t *throttle) recordSuccess() (brakeReleased bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	brakeReleased = t.brake != nil
	t.run = run{}
	if brakeReleased {
		t.restartRampLocked()
	} else if t.ramping {
		t.rampSuccesses++
	}
	if !t.proven || t.ramping || brakeReleased {
		t.proven = true
		t.grantLocked()
	}
	return brakeReleased
}

// recordAccepted advances the ramp. The job's outcome counts only when it is reported, so under the brake the next wait begins now:
// otherwise a service that accepts every message and fails it later would not be slowed down.
func (t *throttle) recordAccepted() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.rampSuccesses++
	if now := time.Now(); t.brake != nil && !now.Before(t.brake.until) {
		t.brake.until = now.Add(t.brake.waits.Next())
	}
	t.grantLocked()
}

func (t *throttle) recordFailure(f Failure) (brakeEngaged bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := time.Now()
	switch {
	case t.released != nil && t.released.covers(f):
		return false
	case !f.cutOff():
	case t.streak == 0:
		t.cutOffAt = now
	case t.proven && f.Began.Before(t.cutOffAt):
		return false // the restart of a working service counts once, however many requests it cuts off
	}
	t.streak++
	t.unsent++
	if f.sent() {
		t.unsent = 0
	}
	badMessages := t.evidence.add(f)
	if t.brake == nil {
		tooMany := t.streak >= t.brakeAfter || t.unsent >= brakeEarly || !t.proven && t.streak >= brakeEarly
		if t.brakeAfter == 0 || !tooMany {
			return false
		}
		t.brake, brakeEngaged = &brake{since: now, proven: t.proven, waits: backoff.Backoff{First: brakeFirst, Last: brakeLast}}, true
	}
	t.brake.last = f
	switch {
	case now.Before(t.brake.until): // the request was already in flight when the wait began
		return brakeEngaged
	case badMessages:
		t.evidence.shortPauses++
		t.brake.until = now.Add(shortPause)
	default:
		t.brake.until = now.Add(t.brake.waits.Next())
	}
	t.grantLocked()
	return brakeEngaged
}

// holdsBack reports whether the brake forbids the holder of a slot to start its request.
func (t *throttle) holdsBack() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.brake != nil && (t.inUse > 1 || time.Now().Before(t.brake.until))
}

func (t *throttle) skipBrakeWait() (skipped bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := time.Now()
	if t.brake == nil || !now.Before(t.brake.until) {
		return false
	}
	t.brake.until = now
	t.grantLocked()
	return true
}

// brakeState returns a copy of the brake, nil while it is off.
func (t *throttle) brakeState() (b *brake, streak int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.brake != nil {
		b = new(*t.brake)
	}
	return b, t.streak
}
