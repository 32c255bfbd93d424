package flow

import (
	"container/list"
	"context"
	"sync"
	"time"

	"rabbitonce/proxy/backoff"
	"rabbitonce/proxy/config"
)

// throttle hands out a queue's worker slots: how many messages may be worked on at once. After a start, and after the
// service was away, it begins with one, and each message that ends done makes room for three more, so that a cold service
// is not hit by all at once (ramp). A service that takes its time gets twice as many ten times a second all the same, counted
// from the first message that comes then. When one message after the other does not end done it falls back
// to one at a time, with growing pauses, until one does (brake): a wrong setting must not empty a queue into the dead
// letters. It is safe for concurrent use.
type Throttle struct {
	most  int // slots when all is well
	after int // messages in a row that did not end done before it brakes; 0 never brakes

	Mu      sync.Mutex
	Began   time.Time   // of the ramp; zero until somebody asks for a slot
	ramping bool        // fewer than most are handed out yet
	done    int         // messages that have ended done since the ramp began
	Taken   int         // slots in use
	waiting *list.List  // of *waiter, in order
	waiters sync.Pool   // of *waiter, that do not wait
	wake    *time.Timer // calls grant when more may be handed out; nil while nobody waits for that

	Streak int       // messages in a row that did not end done
	lost   time.Time // when the streak began with a request that ended without an answer
	unsent int       // how many of the latest were dead letters without a request
	proven bool      // one has ended done since the start
	brake  *braking
	pauses backoff.Backoff
}

// waiter waits for a slot, one after the other.
type waiter struct {
	granted chan struct{} // told once that there is a slot, or no use in waiting; holds one
	since   time.Time
	tooLong bool // no use in waiting; set before granted is told
}

// braking is why and how far a throttle brakes.
type braking struct {
	Since time.Time
	Until time.Time // nobody gets a slot before
	Last  Failure
}

const (
	// brakeEarly is how many messages in a row may fail before the first success since the start, and how many may go to
	// the dead letters without a request: a setting is wrong, more likely than so many messages.
	brakeEarly = 3
	// unprovenMost is how many slots there are before the first success, so that no more fail at once.
	unprovenMost = 4
	BrakeFirst   = 15 * time.Second
	brakeLast    = 5 * time.Minute
	rampStep     = 100 * time.Millisecond
	rampRoom     = 3
	// heldMost is how long a delivery waits for a slot while the brake is on. It is found out at the end of a pause, so up
	// to brakeLast later, and half of the 30 minutes after which the broker takes deliveries back are left then.
	HeldMost = config.LongestHold - brakeLast
)

func NewThrottle(most, after int) *Throttle {
	return &Throttle{
		most: most, after: after, ramping: most > 1, waiting: list.New(), pauses: backoff.Backoff{First: BrakeFirst, Last: brakeLast},
		waiters: sync.Pool{New: func() any { return &waiter{granted: make(chan struct{}, 1)} }},
	}
}

// take waits for a slot, or returns errHeldTooLong or the cause of ctx's end. The caller gives it back, and says since when it
// has been waiting.
func (t *Throttle) Take(ctx context.Context, since time.Time) error {
	t.Mu.Lock()
	if t.brake != nil && time.Since(since) > HeldMost {
		t.Mu.Unlock()
		return ErrHeldTooLong
	}
	if limit, _ := t.LimitLocked(); t.waiting.Len() == 0 && t.Taken < limit {
		t.Taken++
		t.Mu.Unlock()
		return nil
	}
	w := t.waiters.Get().(*waiter)
	defer t.waiters.Put(w)
	w.since, w.tooLong = since, false
	place := t.waiting.PushBack(w)
	t.grantLocked()
	t.Mu.Unlock()
	select {
	case <-w.granted:
		if w.tooLong {
			return ErrHeldTooLong
		}
		return nil
	case <-ctx.Done():
	}
	t.Mu.Lock()
	defer t.Mu.Unlock()
	select {
	case <-w.granted: // both came
		if !w.tooLong {
			t.Taken--
			t.grantLocked()
		}
	default:
		t.waiting.Remove(place)
	}
	return context.Cause(ctx)
}

// give gives a slot back.
func (t *Throttle) Give() {
	t.Mu.Lock()
	defer t.Mu.Unlock()
	t.Taken--
	t.grantLocked()
}

// succeeded tells that a message ended done; released says that the throttle no longer brakes.
func (t *Throttle) Succeeded() (released bool) {
	t.Mu.Lock()
	defer t.Mu.Unlock()
	released = t.brake != nil
	if released {
		t.brake = nil
		t.pauses.Reset()
		t.rampLocked()
	}
	t.Streak, t.unsent = 0, 0
	if t.ramping && !released {
		t.done++
	}
	if !t.proven || t.ramping || released {
		t.proven = true
		t.grantLocked()
	}
	return released
}

// failed tells that a message did not end done; braked says that the throttle begins to brake for it.
func (t *Throttle) Failed(s Failure) (braked bool) {
	t.Mu.Lock()
	defer t.Mu.Unlock()
	now := time.Now()
	switch {
	case !s.cutOff():
	case t.Streak == 0:
		t.lost = now
	case t.proven && s.Began.Before(t.lost):
		return false // a restart of a service that worked is one setback, however many requests it ends
	}
	t.Streak++
	t.unsent++
	if s.sent() {
		t.unsent = 0
	}
	if t.after == 0 {
		return false
	}
	switch {
	case t.brake == nil && t.Streak < t.after && t.unsent < brakeEarly && (t.proven || t.Streak < brakeEarly):
		return false
	case t.brake == nil:
		braked = true
		t.brake = &braking{Since: now}
	case now.Before(t.brake.Until): // it was under way when the pause began
		t.brake.Last = s
		return false
	}
	t.brake.Last = s
	t.brake.Until = now.Add(t.pauses.Next())
	t.grantLocked()
	return braked
}

// holdsBack tells whether the brake is on and somebody who has a slot should not begin: it pauses, or another has one too.
func (t *Throttle) HoldsBack() bool {
	t.Mu.Lock()
	defer t.Mu.Unlock()
	return t.brake != nil && (t.Taken > 1 || time.Now().Before(t.brake.Until))
}

// hurry ends the pause of the brake: the next message may be tried now, and the brake stays on until one ends done. ended is
// false where there was none.
func (t *Throttle) Hurry() (ended bool) {
	t.Mu.Lock()
	defer t.Mu.Unlock()
	now := time.Now()
	if t.brake == nil || !now.Before(t.brake.Until) {
		return false
	}
	t.brake.Until = now
	t.grantLocked()
	return true
}

// restart begins the ramp anew: the service is there, at first or again.
func (t *Throttle) Restart() {
	t.Mu.Lock()
	defer t.Mu.Unlock()
	t.rampLocked()
}

func (t *Throttle) rampLocked() { t.Began, t.ramping, t.done = time.Time{}, t.most > 1, 0 }

// stop ends the timer. Whoever waits for a slot goes on waiting.
func (t *Throttle) Stop() {
	t.Mu.Lock()
	defer t.Mu.Unlock()
	if t.wake != nil {
		t.wake.Stop()
	}
}

// state returns the brake, nil when it is off, and how many messages in a row did not end done.
func (t *Throttle) State() (brake *braking, streak int) {
	t.Mu.Lock()
	defer t.Mu.Unlock()
	if t.brake == nil {
		return nil, t.Streak
	}
	copied := *t.brake
	return &copied, t.Streak
}

func (t *Throttle) grant() {
	t.Mu.Lock()
	defer t.Mu.Unlock()
	t.grantLocked()
}

// grantLocked hands slots to those who wait, and sets the timer for the others.
func (t *Throttle) grantLocked() {
	if t.waiting.Len() == 0 {
		return
	}
	limit, next := t.LimitLocked()
	for first := t.waiting.Front(); first != nil && t.Taken < limit; first = t.waiting.Front() {
		t.Taken++
		t.waiting.Remove(first).(*waiter).granted <- struct{}{}
	}
	for first := t.waiting.Front(); t.brake != nil && first != nil && time.Since(first.Value.(*waiter).since) > HeldMost; first = t.waiting.Front() {
		w := t.waiting.Remove(first).(*waiter)
		w.tooLong = true
		w.granted <- struct{}{}
	}
	if t.waiting.Len() == 0 || next == 0 {
		return
	}
	if t.wake == nil {
		t.wake = time.AfterFunc(next, t.grant)
		return
	}
	t.wake.Reset(next)
}

// limitLocked is how many slots there are now, and how long until there are more; 0 is never by itself.
func (t *Throttle) LimitLocked() (limit int, next time.Duration) {
	if t.brake != nil {
		if left := time.Until(t.brake.Until); left > 0 {
			return 0, left
		}
		return 1, 0
	}
	limit = t.most
	if t.ramping {
		if t.Began.IsZero() {
			t.Began = time.Now()
		}
		passed := time.Since(t.Began)
		steps := min(int(passed/rampStep), 30)
		limit = min(max(1<<steps, 1+rampRoom*t.done), t.most)
		t.ramping = limit < t.most
		next = time.Duration(steps+1)*rampStep - passed
	}
	if !t.ramping {
		next = 0
	}
	// Before the first success those under way and those that have failed are few together.
	if few := max(unprovenMost-t.Streak, 1); !t.proven && t.after > 0 && limit >= few {
		return few, 0
	}
	return limit, next
}
