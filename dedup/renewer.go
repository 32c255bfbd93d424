package dedup

import (
	"context"
	"sync"
	"time"
)

// renewer renews all leases of a store. Renewals are asynchronous and share batches with other operations, so a slow
// store cannot keep the renewer from noticing that a lease runs out.
type renewer struct {
	batcher *batcher
	metrics *metrics
	wakeup  chan struct{} // a lease may be due before nextCheck

	// repair writes the claims again if the store has lost them since a time. It is nil unless the store is Redis.
	repair  func(ctx context.Context, since time.Time) error
	repairs sync.WaitGroup

	mu        sync.Mutex // taken before Lease.mu
	leases    map[Token]*Lease
	nextCheck time.Time // zero while there are no leases
}

// newRenewer returns a renewer without leases. It renews nothing until run is called.
func newRenewer(batcher *batcher, metrics *metrics) *renewer {
	return &renewer{
		batcher: batcher,
		metrics: metrics,
		wakeup:  make(chan struct{}, 1),
		leases:  map[Token]*Lease{},
	}
}

// track returns the lease of a granted claim, and renews the lease from now on. A repeated claim gets its existing
// lease back, if that lease is still held.
func (r *renewer) track(req *ClaimRequest, sentAt time.Time, granted *record) *Lease {
	r.mu.Lock()
	defer r.mu.Unlock()

	existing := r.leases[req.Token]
	isRepeat := existing != nil && existing.key == req.Key && existing.length == req.Lease
	if isRepeat {
		stillHeld := existing.refresh(sentAt, req.Deadline)
		if stillHeld {
			return existing
		}
	}

	lease := &Lease{
		key:            req.Key,
		token:          req.Token,
		length:         req.Lease,
		retention:      retentionMillis(req.Retention),
		created:        granted.createdByClaim(),
		granted:        granted,
		acceptsReports: req.Reports,
		renewer:        r,
		end:            sentAt.Add(req.Lease),
		deadline:       sentAt.Add(req.Deadline),
		renewal:        renewalState{dueAt: sentAt.Add(req.Lease / renewalsPerLease)},
	}
	r.leases[req.Token] = lease

	wouldMissRenewal := r.nextCheck.IsZero() || lease.renewal.dueAt.Before(r.nextCheck)
	if wouldMissRenewal {
		r.wake()
	}
	return lease
}

// untrack stops renewing a lease. A newer lease with the same token is left alone.
func (r *renewer) untrack(lease *Lease) {
	r.mu.Lock()
	defer r.mu.Unlock()

	if r.leases[lease.token] == lease {
		delete(r.leases, lease.token)
	}
}

// tracks reports whether a token has a lease.
func (r *renewer) tracks(token Token) bool {
	r.mu.Lock()
	defer r.mu.Unlock()

	return r.leases[token] != nil
}

// knownClaims returns the claims that the store should have, also those whose leases have run out during its outage.
func (r *renewer) knownClaims() (claims []knownRecord) {
	r.mu.Lock()
	defer r.mu.Unlock()

	for _, lease := range r.leases {
		lease.mu.Lock()
		hasEnded := lease.state == leaseDropped || lease.recalled || lease.released
		lease.mu.Unlock()

		if !hasEnded {
			claims = append(claims, knownRecord{key: lease.key, record: lease.granted, lease: lease})
		}
	}
	return claims
}

// recall keeps the claims in a scope from being written again.
func (r *renewer) recall(scope string) {
	r.mu.Lock()
	defer r.mu.Unlock()

	for _, lease := range r.leases {
		if isInScope(scope, lease.key) {
			lease.recall()
		}
	}
}

// wake makes run check the leases again. It never blocks.
func (r *renewer) wake() {
	select {
	case r.wakeup <- struct{}{}:
	default:
	}
}

// run checks the leases whenever a lease is due or wake is called, until ctx ends.
func (r *renewer) run(ctx context.Context) {
	timer := time.NewTimer(0)
	defer timer.Stop()

	for {
		select {
		case <-ctx.Done():
			return
		case <-r.wakeup:
		case <-timer.C:
		}

		nextCheck := r.checkLeases()
		if !nextCheck.IsZero() {
			timer.Reset(time.Until(nextCheck))
		}
	}
}

// checkLeases renews the leases that are due, and forgets those that have ended.
// It returns when to check again, or the zero time if no lease is left.
func (r *renewer) checkLeases() time.Time {
	r.mu.Lock()
	defer r.mu.Unlock()

	now := time.Now()
	r.nextCheck = time.Time{}
	for token, lease := range r.leases {
		next, isKept := r.checkLease(lease, now)
		if !isKept {
			delete(r.leases, token)
			continue
		}

		if r.nextCheck.IsZero() || next.Before(r.nextCheck) {
			r.nextCheck = next
		}
	}

	return r.nextCheck
}

// checkLease renews a lease that is due, and returns when to check the lease again.
// isKept is false if the lease needs no further check.
func (r *renewer) checkLease(lease *Lease, now time.Time) (next time.Time, isKept bool) {
	lease.mu.Lock()
	defer lease.mu.Unlock()

	// Test for expiry first: a process that was suspended for longer than the lease must not renew a record that
	// another replica may hold by now.
	lostAt := lease.end.Add(-lostMargin(lease.length))
	if lease.state == leaseHeld && !now.Before(lostAt) {
		r.loseLocked(lease)
	}

	// Until its holder drops it, a lost lease stands for a request whose outcome the store must not forget.
	if lease.state != leaseHeld {
		keptUntil := lease.end.Add(restoreLease)
		return keptUntil, lease.state == leaseLost && r.repair != nil && now.Before(keptUntil)
	}

	// The reply to a renewal wakes the renewer. Until the reply arrives, only the expiry needs a check.
	if lease.renewal.inFlight {
		return lostAt, true
	}
	if lease.shouldRenewLocked(now) {
		r.renewLocked(lease, now)
		return lostAt, true
	}

	if lease.renewal.dueAt.Before(lostAt) {
		return lease.renewal.dueAt, true
	}
	return lostAt, true
}

// renewLocked sends a renewal without waiting for its reply. The caller must hold lease.mu.
func (r *renewer) renewLocked(lease *Lease, now time.Time) {
	renewal := &request{
		op:     lease.operation(opRenew),
		onDone: func(done *request) { r.applyRenewal(lease, done) },
	}
	renewal.op.lease = milliseconds(lease.length)

	lease.renewal.inFlight = true
	if err := r.batcher.submit(renewal); err != nil {
		lease.scheduleRenewalRetryLocked(now)
	}
}

// applyRenewal handles the result of a renewal. It runs on a worker of the batcher.
func (r *renewer) applyRenewal(lease *Lease, renewal *request) {
	r.metrics.count(opRenew, renewal.err)

	lease.mu.Lock()
	defer lease.mu.Unlock()

	lease.renewal.inFlight = false
	if lease.state != leaseHeld {
		return
	}

	switch settlement := settlementByCode[renewal.reply.code]; {
	case settlement == Applied:
		lease.extendLocked(renewal.reply.sentAt)
	case lease.mayHaveLostClaim(renewal.reply) && !lease.renewal.repaired && lease.expectedRefusal != NotOurs:
		lease.renewal.inFlight = true
		r.repairs.Go(func() { r.repairAndRenew(lease) })
	case settlement == FoundDone, settlement == NotOurs:
		r.endRefusedLocked(lease, renewal.reply)
	default: // the renewal failed
		lease.scheduleRenewalRetryLocked(time.Now())
	}

	r.wake()
}

// repairAndRenew gives a lease one more renewal, after its claim has been written again if the store had lost it.
func (r *renewer) repairAndRenew(lease *Lease) {
	err := r.repair(context.Background(), time.Now())

	lease.mu.Lock()
	defer lease.mu.Unlock()

	lease.renewal.repaired = err == nil
	lease.scheduleRenewalRetryLocked(time.Now())
	r.wake()
}

// endRefusedLocked ends a lease whose renewal the store refused. The caller must hold lease.mu.
func (r *renewer) endRefusedLocked(lease *Lease, refusal reply) {
	endedByHolder := settlementByCode[refusal.code] == lease.expectedRefusal
	if endedByHolder {
		// The renewal merely ran after the holder's own result, so the metrics count no loss.
		lease.markLostLocked()
		return
	}

	endedByReport := lease.acceptsReports && refusal.record.showsReportOn(lease.granted)
	if endedByReport {
		// The service's own report ended the claim. Do not mark the lease lost, so that a running HTTP request may
		// finish. Leave the lease no time, so that no new request begins.
		lease.state = leaseDropped
		lease.end = refusal.sentAt
		return
	}

	r.loseLocked(lease)
}

// loseLocked marks a lease as lost and counts the loss. The caller must hold lease.mu.
func (r *renewer) loseLocked(lease *Lease) {
	lease.markLostLocked()
	r.metrics.leaseLost.Inc()
}
