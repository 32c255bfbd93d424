package dedup

import (
	"sync"
	"time"
)

// Lease is a granted claim. Store.Run renews it after every third of its length, until Drop is called or the store replies
// to Wait, Bury or Release. It is safe for concurrent use.
type Lease struct {
	grant
	renewer *renewer

	mu       sync.Mutex
	end      time.Time // by the local monotonic clock
	deadline time.Time
	renewalState
	state  leaseState
	ending Settlement    // what a renewal finds once the holder's own result is written; 0 until that is sent
	lost   chan struct{} // created on demand by Lost
	onLost func()        // may be nil
}

// grant is the part of a Lease that never changes.
type grant struct {
	key       string
	token     Token
	length    time.Duration
	retention int64   // milliseconds
	created   int64   // the store's time at which the claim created the record; 0 if the record existed
	granted   *record // as the claim wrote it
	reports   bool    // see ClaimRequest.Reports
}

type renewalState struct {
	renewAt  time.Time
	renewing bool // a renewal is in flight
	failing  bool // the latest renewal failed
}

// leaseState changes at most once, from leaseHeld to one of the others.
type leaseState uint8

const (
	leaseHeld leaseState = iota
	leaseDropped
	leaseLost
)

// Key returns the key of the record.
func (l *Lease) Key() string { return l.key }

// Token returns the token of the claim. Claim with it again to verify that the lease still holds.
func (l *Lease) Token() Token { return l.token }

// Lost is closed when the record is no longer ours, or when the lease could not be renewed and ends within a tenth of its
// length (at most two seconds). Cancel the HTTP request then. Drop does not close it. It requires a running Store.Run.
func (l *Lease) Lost() <-chan struct{} {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.lost == nil {
		l.lost = make(chan struct{})
		if l.state == leaseLost {
			close(l.lost)
		}
	}
	return l.lost
}

// AfterLost runs f in its own goroutine once the lease is lost, and returns false if it already is.
// f replaces the previous function; nil removes it.
func (l *Lease) AfterLost(f func()) (held bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.onLost = f
	if l.state == leaseLost && f != nil {
		go f()
	}
	return l.state != leaseLost
}

// IsLost reports whether Lost is closed.
func (l *Lease) IsLost() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.state == leaseLost
}

// Left is how long no other claim can be granted; it may be negative. It counts on the local monotonic clock from when the
// claim or the latest renewal was sent, so slow replies and a suspended process shorten it.
func (l *Lease) Left() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return time.Until(l.end)
}

// DeadlineLeft is how long the HTTP request may run, counted like Left. Until then there is no takeover, even after a crash.
func (l *Lease) DeadlineLeft() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return time.Until(l.deadline)
}

// Drop stops the renewals. Call it after recording a success, to leave the claim to the reports of a Job, or to abandon the
// record. It is idempotent.
func (l *Lease) Drop() {
	l.mu.Lock()
	if l.state == leaseHeld {
		l.state = leaseDropped
	}
	l.mu.Unlock()
	l.renewer.untrack(l)
}

// beginEnd notes that the holder is about to write its result, and reports whether the lease was lost before.
func (l *Lease) beginEnd(renewalFinds Settlement) (lost bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.ending = renewalFinds
	return l.state == leaseLost
}

func (l *Lease) operation(kind opKind) operation {
	return operation{kind: kind, key: l.key, token: l.token, retention: l.retention}
}

// refresh applies the times of a repeated claim. It returns false if the lease is no longer held.
func (l *Lease) refresh(sent time.Time, deadline time.Duration) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.state != leaseHeld {
		return false
	}
	l.extendLocked(sent)
	if d := sent.Add(deadline); d.After(l.deadline) {
		l.deadline = d
	}
	return true
}

// extendLocked applies a claim or renewal. Replies can arrive out of order, so the one that was sent last wins.
func (l *Lease) extendLocked(sent time.Time) {
	if end := sent.Add(l.length); end.After(l.end) {
		l.end, l.renewAt, l.failing = end, sent.Add(l.length/3), false
	}
}

// retryLocked schedules the retry of a failed renewal.
func (l *Lease) retryLocked(now time.Time) {
	l.renewAt = now.Add(max(min(l.length/12, time.Second), 10*time.Millisecond))
	l.renewing, l.failing = false, true
}

func (l *Lease) loseLocked() {
	l.state = leaseLost
	if l.lost != nil {
		close(l.lost)
	}
	if l.onLost != nil {
		go l.onLost()
	}
}
