package pipeline

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/flow"
)

// claimSlack is the time allowed between a claim and its POST. The recorded deadline is protectedTime plus this.
const claimSlack = time.Second

var (
	errLeaseLost = errors.New("the lease of the claim was lost")
	errUnclaimed = errors.New("the store is down, and the queue continues without it")
)

// recorder makes a queue's claims and records their results.
type recorder struct {
	cfg        *config.Queue
	log        *slog.Logger
	metrics    *queueMetrics
	handlers   *handlerGroup
	addWaiting func(int64)

	store         *dedup.Store
	holder        dedup.Holder
	gate          *flow.Gate
	storeOptional bool // the queue continues while the store is down
	locks         *keyLocks
	timeout       sharedTimeout
	late          chan struct{} // one token per success without a claim that is not recorded yet
}

// newClaimRequest returns a request with a new token.
func (r *recorder) newClaimRequest(m *message) dedup.ClaimRequest {
	return dedup.ClaimRequest{
		Key: m.key, Token: r.holder.NewToken(), Fingerprint: m.fingerprint, DeadID: m.deadID(),
		Compare:   r.cfg.Dedup.OnConflict == dedup.ConflictDeadletter,
		Lease:     r.cfg.Dedup.Lease,
		Deadline:  r.protectedTime() + claimSlack,
		Reports:   r.cfg.Forward.LongWork(),
		Retention: r.cfg.Dedup.Retention,
	}
}

// protectedTime is how long after the start of a POST no other may begin, even if this process dies. With long work it includes
// the first silence, because nothing is written when the service accepts.
func (r *recorder) protectedTime() time.Duration {
	if r.cfg.Forward.LongWork() {
		return r.cfg.Forward.Timeout + r.cfg.Forward.Silence
	}
	return r.cfg.Forward.Timeout
}

// claim sets t.claim and decides what follows. It retries until the store answers, always with the same token, so that a claim
// whose reply was lost is recognised as ours. It also claims again if a granted claim has become too old for a POST.
//
// The error is errUnclaimed, dedup.ErrForeignRecord, flow.ErrHeldBack or the cause of drainCtx. No lease is held then.
func (r *recorder) claim(abortCtx, drainCtx context.Context, m *message, t *turn, req dedup.ClaimRequest) (d decision, err error) {
	held := t.claim.Lease // from before a lookup, otherwise nil
	if r.storeOptional && !r.gate.IsOpen() {
		dropLease(held)
		return d, errUnclaimed
	}
	for tries := 1; ; tries++ {
		t.claim, err = r.store.Claim(abortCtx, req)
		held = cmp.Or(t.claim.Lease, held)
		if err == nil && begunEarlier(t.claim) {
			m.markBegun()
		}
		if errors.Is(err, dedup.ErrForeignRecord) {
			dropLease(held)
			return d, err
		}
		if err != nil && abortCtx.Err() == nil {
			r.gate.Close(err)
			if r.storeOptional && drainCtx.Err() == nil {
				dropLease(held)
				return d, errUnclaimed
			}
			r.addWaiting(1)
			_ = r.gate.Wait(drainCtx)
			r.addWaiting(-1)
		}
		if drainCtx.Err() != nil {
			r.abandon(abortCtx, m, req, held, err)
			return d, context.Cause(drainCtx)
		}
		if err != nil {
			continue
		}
		if t.claim.Lease == nil {
			dropLease(held) // the record is no longer ours
		}
		rules := rulesOf(r.cfg)
		rules.redriven, rules.notDone = req.DeadID != "" && r.cfg.Dedup.Mode != dedup.ModeObserve, t.foundNotDone()
		d = decideClaim(t.claim, rules)
		if d.step == stepPost || d.step == stepLookup {
			if err := t.slot.Admit(drainCtx); err != nil {
				r.abandon(abortCtx, m, req, held, nil)
				return d, err
			}
		}
		if d.step != stepPost || r.fresh(t.claim.Lease) { // a lookup is followed by another claim anyway
			return d, nil
		}
		if tries%10 == 0 {
			r.log.Warn("Redis is too slow: claims expire before the request can start. Increase DEDUP_LEASE", "id", m.logID(), "claims", tries)
		}
	}
}

// fresh reports whether a POST may start: the lease can be renewed in time, and the request ends before the recorded deadline.
func (r *recorder) fresh(l *dedup.Lease) bool {
	return l.Left() >= r.cfg.Dedup.Lease/3 && l.DeadlineLeft() >= r.protectedTime()
}

// permit is checked right before the first byte of a request is sent, because the process may have been suspended since the claim.
func (r *recorder) permit(l *dedup.Lease) error {
	if l.IsLost() || l.Left() < r.cfg.Dedup.Lease/10 {
		return errLeaseLost
	}
	return nil
}

// release restores the record to what the claim found. It is only for claims under which nothing was POSTed.
func (r *recorder) release(abortCtx context.Context, l *dedup.Lease) {
	if _, err := r.write(abortCtx, func(ctx context.Context) (dedup.Settlement, error) { return r.store.Release(ctx, l) }); err != nil {
		r.log.Warn("a claim could not be released: the next attempt will be flagged as outcome unknown", "error", err.Error())
	}
}

// abandon releases a claim that is no longer needed. One that failed with claimErr may have been granted all the same.
func (r *recorder) abandon(abortCtx context.Context, m *message, req dedup.ClaimRequest, held *dedup.Lease, claimErr error) {
	switch {
	case held != nil:
		r.release(abortCtx, held)
	case claimErr != nil:
		if _, err := r.store.Abandon(r.timeout.context(), req); err != nil {
			r.log.Warn("a claim whose reply was lost could not be released", "id", m.logID(), "error", err.Error())
		}
	}
}

// dropLease lets an unused lease expire.
func dropLease(l *dedup.Lease) {
	if l != nil {
		l.Drop()
	}
}
