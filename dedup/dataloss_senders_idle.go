package dedup

import (
	"context"
	"slices"
	"time"
)

// syncTime is how long a write may need to reach the disk under appendfsync everysec: two seconds, and a margin.
const syncTime = 3 * time.Second

// Rest unlists this replica until its next claim. Call it while a pause or an outage of the service stops the requests. The
// deliveries that were returned meanwhile have the broker's flag, and would be doubted if Redis stopped before this replica.
//
// It is safe at any time. It does nothing unless Redis says how soon it saves a write, because [Senders.Wake] must wait for that.
func (s *Senders) Rest() {
	if s == nil {
		return
	}

	select {
	case s.waking <- struct{}{}:
		defer func() { <-s.waking }()
	default:
		return
	}

	// The claim that has woken the replica gets time to pass.
	isDue := s.hasClaimed.Load() && time.Since(s.wokeAt) >= syncTime
	if !isDue || s.isResting.Load() {
		return
	}

	ctx, cancel := context.WithTimeout(context.Background(), leaveTimeout)
	defer cancel()

	if s.restorer.backend.syncPolicy(ctx) != "everysec" {
		s.hasClaimed.Store(false) // asks once for each halt
		return
	}

	s.isResting.Store(true) // before the write, whose reply may be lost
	s.unlist()              // after a failure the line stays, which is safe
}

// Wake lists a resting replica again, and returns once Redis has saved that. Otherwise a crash could lose the line together with
// the claims. Call it between each claim and its request.
func (s *Senders) Wake(ctx context.Context) error {
	if s == nil {
		return nil
	}

	s.hasClaimed.Store(true)
	if !s.isResting.Load() {
		return nil
	}

	select {
	case s.waking <- struct{}{}:
		defer func() { <-s.waking }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}

	for s.isResting.Load() && !s.isLeaving.Load() {
		isSaved, err := s.relist(ctx)
		if err != nil && !isPermissionDenied(err) {
			return wrap("list the replica as a sender", err)
		}

		s.wokeAt = time.Now()
		s.isResting.Store(err == nil && !isSaved)
	}
	return nil
}

// relist writes this replica's line, and reports whether Redis still has it after syncTime.
func (s *Senders) relist(ctx context.Context) (isSaved bool, err error) {
	s.turn <- struct{}{}
	if !s.isLeaving.Load() {
		_, err = s.change(ctx, s.own)
	}
	<-s.turn
	if err != nil {
		return false, err
	}

	select {
	case <-time.After(syncTime):
	case <-ctx.Done():
		return false, context.Cause(ctx)
	}

	list, err := s.restorer.backend.changeSenders(ctx, s.key, sender{})
	return slices.Contains(list, s.own), err
}
