package dedup

import (
	"sync"
	"time"
)

// The timing of renewals.
const (
	renewalsPerLease = 3

	minRenewalRetryDelay = 10 * time.Millisecond
	maxRenewalRetryDelay = time.Second
	maxLostMargin        = 2 * time.Second
)

// Lease is a granted claim. Store.Run renews it after every third of its length, until Drop is called or the store
// replies to Wait, Bury or Release. It is safe for concurrent use.
type Lease struct {
	// These fields never change.
	key            string
	token          Token
	length         time.Duration
	retention      int64   // milliseconds
	created        int64   // the store's time at which the claim created the record; 0 if the record existed
	granted        *record // the record as the claim wrote it
	acceptsReports bool    // see ClaimRequest.Reports
	renewer        *renewer

	mu              sync.Mutex
	end             time.Time // by the local monotonic clock
	deadline        time.Time // of the HTTP request, by the same clock
	renewal         renewalState
	state           leaseState
	expectedRefusal Settlement // what a renewal finds after the holder's result; 0 until that result is sent
	onLost          func()     // may be nil

	// Either keeps the claim from being written again after a loss.
	recalled bool
	released bool
}

// renewalState tracks the renewals of one lease.
type renewalState struct {
	dueAt      time.Time
	inFlight   bool
	lastFailed bool
	repaired   bool // a check-in has followed the last refusal
}

// leaseState changes at most once, from leaseHeld to one of the others.
type leaseState uint8

const (
	leaseHeld leaseState = iota
	leaseDropped
	leaseLost
)

// AfterLost runs f in its own goroutine once the lease is lost. If the lease is lost already, it starts f at once and
// returns false. f replaces the function of an earlier call; nil removes that function.
func (l *Lease) AfterLost(f func()) (held bool) {
	l.mu.Lock()
	defer l.mu.Unlock()

	l.onLost = f

	alreadyLost := l.state == leaseLost
	if alreadyLost && f != nil {
		go f()
	}
	return !alreadyLost
}

// IsLost reports whether the claim no longer holds the record, or the lease could not be renewed and ends within a tenth
// of its length (at most two seconds). Cancel the HTTP request then.
//
// Drop is no loss. A loss is detected only while Store.Run is running.
func (l *Lease) IsLost() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.state == leaseLost
}

// Left is how long no other claim can be granted; it may be negative. It counts on the local monotonic clock from when
// the claim or the latest renewal was sent, so slow replies and a suspended process shorten it.
func (l *Lease) Left() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return time.Until(l.end)
}

// DeadlineLeft is how long the HTTP request may still run. Until then there is no takeover, even after a crash. Like
// [Lease.Left], it counts from when the claim was sent.
func (l *Lease) DeadlineLeft() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return time.Until(l.deadline)
}

// Drop stops the renewals. Call it after recording a success, to leave the claim to the reports of a Job, or to abandon
// the record. It is idempotent.
func (l *Lease) Drop() {
	l.mu.Lock()
	if l.state == leaseHeld {
		l.state = leaseDropped
	}
	l.mu.Unlock()

	l.renewer.untrack(l)
}

// expectOwnResult notes that the holder is about to write its result. After that write, the store refuses renewals
// with the given settlement. Such a refusal must not be counted as a lost lease.
// The method reports whether the lease was already lost.
func (l *Lease) expectOwnResult(refusal Settlement) (alreadyLost bool) {
	l.mu.Lock()
	defer l.mu.Unlock()

	l.expectedRefusal = refusal
	return l.state == leaseLost
}

func (l *Lease) recall() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.recalled = true
}

func (l *Lease) markReleased() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.released = true
}

func (l *Lease) isReleased() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.released
}

// recordAt returns the claim as a renewal would leave it. now is the store's clock in the reply to an operation that was
// sent at sentAt.
func (l *Lease) recordAt(now int64, sentAt time.Time) *record {
	l.mu.Lock()
	defer l.mu.Unlock()

	claim := *l.granted
	claim.leaseUntil = now + milliseconds(l.length)
	claim.deadline = max(claim.deadline, now+milliseconds(l.deadline.Sub(sentAt))) // a repeated claim has moved it
	return &claim
}

// operation returns an operation on the lease's record, authorized by the lease's token.
func (l *Lease) operation(kind opKind) operation {
	return operation{
		kind:      kind,
		key:       l.key,
		token:     l.token,
		retention: l.retention,
	}
}

// refresh extends the lease and its deadline after a repeated claim that was sent at sentAt.
// It returns false if the lease is no longer held.
func (l *Lease) refresh(sentAt time.Time, untilDeadline time.Duration) bool {
	l.mu.Lock()
	defer l.mu.Unlock()

	if l.state != leaseHeld {
		return false
	}

	l.extendLocked(sentAt)

	deadline := sentAt.Add(untilDeadline)
	if deadline.After(l.deadline) {
		l.deadline = deadline
	}
	return true
}

// extendLocked extends the lease after a successful claim or renewal that was sent at sentAt.
// It never shortens the lease, because replies can arrive out of order.
func (l *Lease) extendLocked(sentAt time.Time) {
	end := sentAt.Add(l.length)
	if end.After(l.end) {
		l.end = end
		l.renewal.dueAt = sentAt.Add(l.length / renewalsPerLease)
		l.renewal.lastFailed = false
		l.renewal.repaired = false
	}
}

// renewalSlack returns how early the lease may be renewed, which is also the basic delay after a failed renewal.
func (l *Lease) renewalSlack() time.Duration { return l.length / 12 }

// shouldRenewLocked reports whether to send a renewal now. A regular renewal may be sent slightly early, which gives
// fewer, larger batches. The retry of a failed renewal waits for its full delay.
func (l *Lease) shouldRenewLocked(now time.Time) bool {
	earliest := l.renewal.dueAt
	if !l.renewal.lastFailed {
		earliest = earliest.Add(-l.renewalSlack())
	}
	return !now.Before(earliest)
}

// scheduleRenewalRetryLocked notes that a renewal failed, and sets the time of the next try.
func (l *Lease) scheduleRenewalRetryLocked(now time.Time) {
	delay := min(l.renewalSlack(), maxRenewalRetryDelay)
	delay = max(delay, minRenewalRetryDelay)

	l.renewal.dueAt = now.Add(delay)
	l.renewal.inFlight = false
	l.renewal.lastFailed = true
}

// markLostLocked marks the lease as lost, and notifies the caller of AfterLost.
func (l *Lease) markLostLocked() {
	l.state = leaseLost

	if l.onLost != nil {
		go l.onLost()
	}
}

// lostMargin returns how long before its end an unrenewed lease counts as lost. The margin leaves time to cancel the
// HTTP request.
func lostMargin(length time.Duration) time.Duration { return min(length/10, maxLostMargin) }
