package dedup

import (
	"context"
	"time"
)

// peerPollInterval is how often a replica asks whether the others are back after a loss.
const peerPollInterval = 200 * time.Millisecond

// runClaim runs a claim. With Redis, a grant counts only if no loss can have caused it that a replica is able to repair.
func (s *Store) runClaim(ctx context.Context, claim operation) (reply, error) {
	r := s.restorer
	if r == nil {
		return s.do(ctx, claim)
	}

	if err := r.catchUp(ctx); err != nil {
		return reply{}, s.countAndWrap(&claim, err)
	}

	result, err := s.do(ctx, claim)
	mayFollowLoss := result.remembered || r.mayLackRecords()
	if err != nil || result.code != codeClaimed || !mayFollowLoss {
		return result, err
	}

	result, err = r.recheck(ctx, claim, result)
	return result, claim.wrapError(err)
}

// mayLackRecords reports whether a connection has broken since the last check-in, or other replicas are not back yet.
func (r *restorer) mayLackRecords() bool {
	return r.awaitsPeers.Load() || r.backend.countDisconnects() != r.disconnects.Load()
}

// catchUp returns once the replicas have written again what Redis has lost, or have had reconnectTime for it.
func (r *restorer) catchUp(ctx context.Context) error {
	if !r.mayLackRecords() {
		return nil
	}

	since := time.Now()
	for {
		if err := r.markAfter(ctx, since); err != nil || !r.awaitsPeers.Load() {
			return err
		}

		since = time.Now()
		select {
		case <-time.After(peerPollInterval):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// markAfter returns the result of a renewal of the markers that began after a time. So those who wait together share one.
// It does nothing in a process that is not listed, which knows neither records nor replicas.
func (r *restorer) markAfter(ctx context.Context, since time.Time) error {
	r.mu.Lock()
	defer r.mu.Unlock()

	if !r.isListedLocked() {
		r.disconnects.Store(r.backend.countDisconnects())
		r.awaitsPeers.Store(false)
		return nil
	}
	if r.markedAt.After(since) {
		return r.markErr
	}

	ctx, cancel := context.WithTimeout(ctx, CallTimeout)
	defer cancel()

	_, err := r.markLocked(ctx)
	return err
}

// recheck returns the true reply to a claim that was granted while Redis may have lacked the record. That record
// replaces the claim, whichever replica writes it.
func (r *restorer) recheck(ctx context.Context, claim operation, granted reply) (reply, error) {
	if err := r.markAfter(ctx, time.Now()); err != nil {
		return reply{}, err
	}

	if r.awaitsPeers.Load() {
		var err error
		granted, err = r.claimAfterPeers(ctx, claim)
		if err != nil || !granted.remembered {
			return granted, err
		}
	}

	if granted.remembered {
		if err := r.replaceClaim(ctx, claim.key, granted); err != nil {
			return reply{}, err
		}
	}
	return r.run(ctx, claim)
}

// claimAfterPeers repeats a claim once the other replicas are back. A new claim is released meanwhile, because nothing
// renews it yet.
func (r *restorer) claimAfterPeers(ctx context.Context, claim operation) (reply, error) {
	if !r.renewer.tracks(claim.token) {
		if _, err := r.run(ctx, releaseRequest(&claim).op); err != nil {
			return reply{}, err
		}
	}

	if err := r.catchUp(ctx); err != nil {
		return reply{}, err
	}
	return r.run(ctx, claim)
}

// replaceClaim writes a remembered record in place of a claim that took its key for new, unless the record has been recalled
// or has ended. That also repairs a loss that no check-in can show, as on a shard behind a proxy.
func (r *restorer) replaceClaim(ctx context.Context, key string, granted reply) error {
	r.mu.Lock()
	defer r.mu.Unlock()

	known, isKnown := r.recent.find(key)
	if !isKnown || !r.isListedLocked() {
		return nil
	}

	// Under a success, another body is a conflict.
	replaces := known.record.isDone() || known.record.outranks(granted.record)
	if !replaces || !r.mayBeLostLocked(known) {
		r.recent.drop(key)
		return nil
	}

	write := known.writeOver(granted)
	found, err := r.run(ctx, write)
	if err == nil && found.memo == write.memo.expected {
		r.restored++
	}
	return err
}

// mayHaveLostClaim reports whether the store's refusal of a holder's operation can be due to a loss that a check-in repairs.
func (l *Lease) mayHaveLostClaim(refusal reply) bool {
	return l.renewer.repair != nil && refusal.code == codeNotOurs && l.granted.outranks(refusal.record)
}

// repairAndRepeat runs a holder's operation once more, after its claim has been written again if Redis had lost it.
func (s *Store) repairAndRepeat(ctx context.Context, op operation) (reply, error) {
	if err := s.restorer.markAfter(ctx, time.Now()); err != nil {
		return reply{}, op.wrapError(err)
	}
	return s.do(ctx, op)
}
