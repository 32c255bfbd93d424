package jobs

import (
	"context"
	"slices"
	"sort"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/forward"
	"rabbitonce/proxy/status"
)

// Slot is the right to send one request that may become a job. One goroutine owns it.
type Slot struct {
	tracker *Tracker
	attempt dedup.Attempt
	spent   bool // released, or passed on to a job
}

type waiter struct {
	since   time.Time
	granted chan struct{}
}

// TryReserve returns a slot, or nil if FORWARD_WORK_CONCURRENCY leaves none.
func (t *Tracker) TryReserve() *Slot {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.hasRoomLocked() {
		return nil
	}
	t.reserved++
	return &Slot{tracker: t}
}

// Reserve waits for a slot. The message that was first seen earliest gets the next one, so retries precede new messages.
func (t *Tracker) Reserve(ctx context.Context, firstSeen time.Time) (*Slot, error) {
	w := &waiter{since: firstSeen, granted: make(chan struct{})}
	t.mu.Lock()
	at := sort.Search(len(t.waiters), func(i int) bool { return t.waiters[i].since.After(firstSeen) })
	t.waiters = slices.Insert(t.waiters, at, w)
	t.grantLocked()
	t.mu.Unlock()
	select {
	case <-w.granted:
	case <-ctx.Done():
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if i := slices.Index(t.waiters, w); i >= 0 {
		t.waiters = slices.Delete(t.waiters, i, i+1)
		return nil, context.Cause(ctx)
	}
	return &Slot{tracker: t}, nil
}

func (t *Tracker) hasRoomLocked() bool {
	return t.reserved+len(t.jobs) < t.opts.Queue.Forward.WorkConcurrency
}

func (t *Tracker) grantLocked() {
	for len(t.waiters) > 0 && t.hasRoomLocked() {
		t.reserved++
		close(t.waiters[0].granted)
		t.waiters = slices.Delete(t.waiters, 0, 1)
	}
}

// Begin passes the slot on to the request of a granted claim. Answered must follow.
func (s *Slot) Begin(messageID string, claim dedup.Claim) {
	t := s.tracker
	t.mu.Lock()
	defer t.mu.Unlock()
	s.attempt, s.spent = claim.Lease.Attempt(), true
	t.reserved--
	t.jobs[s.attempt] = &job{Job: status.Job{ID: messageID, Since: time.Now().UTC(), Attempt: claim.Record.Attempts}, claimed: claim.Record}
}

// Answered keeps the slot for an accepted job, and after a lost answer, which may have been "accepted". Otherwise it frees it.
// It does nothing if the job's outcome was reported before the answer.
func (s *Slot) Answered(o forward.Outcome) {
	s.tracker.update(s.attempt, func(j *job) {
		if o == forward.Accepted || o == forward.Unknown {
			j.unanswered = o == forward.Unknown
			s.tracker.acceptLocked(j)
		} else {
			s.tracker.removeLocked(s.attempt)
		}
	})
}

// Release frees a slot under which no request began. s may be nil or spent.
func (s *Slot) Release() {
	if s == nil || s.spent {
		return
	}
	t := s.tracker
	t.mu.Lock()
	defer t.mu.Unlock()
	s.spent = true
	t.reserved--
	t.grantLocked()
}
