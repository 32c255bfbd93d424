package dedup

import (
	"context"
	"time"
)

// Doubt is asked about a redelivery whose claim was granted at once. If a replica may have sent it under a claim that Redis has
// lost, Doubt turns the granted claim into that one: nobody holds it, and it ends when the lost claim would have. Then claim
// again with a new token. The takeover follows, as after any crash.
//
// Just after a restart of Redis, Doubt waits up to 10 seconds for the listed replicas to show that they are alive.
func (s *Senders) Doubt(ctx context.Context, req ClaimRequest, granted *Lease) (isDoubted bool, err error) {
	if s == nil || s.joinedAt.Load() == nil {
		return false, nil
	}

	since := *s.joinedAt.Load()
	if lostAt := s.restorer.lastLoss(); lostAt.After(since) {
		since = lostAt
	}
	if s.isClearSince(since) {
		return false, nil
	}

	limit, err := s.awaitLostClaims(ctx, since)
	if err != nil || !s.countDoubt(since, limit) {
		return false, wrap("look for replicas that have died with Redis", err)
	}

	// All lost claims end together. Otherwise an ordered queue would wait for each in turn.
	left := max(req.Lease, req.Deadline) - time.Since(since)
	return true, wrap("give up the claim", s.disown(ctx, granted, left))
}

// isClearSince reports whether no listed replica had lost claims when that was last asked. Only the next loss can change that.
func (s *Senders) isClearSince(since time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()

	if since.After(s.since) {
		s.since, s.isClear, s.doubted = since, false, 0
	}
	return s.isClear
}

// awaitLostClaims returns how many deliveries may have been sent under claims that Redis has lost, once the replicas that have
// survived have had reconnectTime.
func (s *Senders) awaitLostClaims(ctx context.Context, since time.Time) (int, error) {
	isBack := map[string]bool{}
	for {
		isFinal := time.Since(since) >= reconnectTime

		held, err := s.countLostClaims(ctx, isBack)
		if err != nil || held == 0 || isFinal {
			return held, err
		}

		select {
		case <-time.After(peerPollInterval):
		case <-ctx.Done():
			return 0, context.Cause(ctx)
		}
	}
}

// countLostClaims notes in isBack the replicas whose claims Redis has, and asks no more about those. Where Redis evicts scripts,
// the canaries of living replicas may never be there all at once.
func (s *Senders) countLostClaims(ctx context.Context, isBack map[string]bool) (held int, err error) {
	others, err := s.change(ctx, sender{})
	if err != nil {
		return 0, err
	}

	for _, other := range others {
		if isBack[other.name] {
			continue
		}

		mayHaveLost, err := s.mayHaveLostClaims(ctx, other.name)
		if err != nil {
			return 0, err
		}

		isBack[other.name] = !mayHaveLost
		if mayHaveLost {
			held += other.held
		}
	}
	return held, nil
}

// countDoubt is true for the first deliveries after a loss, up to a limit. The broker returns the oldest messages first.
func (s *Senders) countDoubt(since time.Time, limit int) bool {
	s.mu.Lock()
	defer s.mu.Unlock()

	if s.doubted >= limit {
		s.isClear = since.Equal(s.since)
		return false
	}

	if s.doubted == 0 {
		s.onDoubt(limit)
	}
	s.doubted++
	return true
}

// disown leaves a claim to expire after a time. After an error it expires later, at the end of its own lease and deadline.
func (s *Senders) disown(ctx context.Context, lease *Lease, left time.Duration) error {
	lease.Drop()

	found, err := s.restorer.run(ctx, operation{kind: opRead, key: lease.key})
	if err != nil || !found.record.heldBy(lease.token) {
		return err
	}

	lost := *found.record
	lost.token = lease.token.holder().NewToken()
	lost.leaseUntil = found.now + milliseconds(left)
	lost.deadline = lost.leaseUntil

	known := knownRecord{key: lease.key, record: &lost, expires: found.now + lease.retention}
	_, err = s.restorer.run(ctx, known.writeOver(found))
	return err
}
