package dedup

import (
	"context"
	"sync"
	"time"
)

// renewer renews all leases of a store. Renewals are asynchronous and share batches with other operations, so a slow store
// cannot keep the renewer from noticing that a lease runs out.
type renewer struct {
	batcher *batcher
	metrics *metrics
	wakeup  chan struct{} // a lease may be due before nextCheck

	mu        sync.Mutex // taken before Lease.mu
	leases    map[Token]*Lease
	nextCheck time.Time // zero while there are no leases
}

// lostMargin is how long before its end an unrenewed lease counts as lost. It leaves time to cancel the HTTP request.
func lostMargin(lease time.Duration) time.Duration { return min(lease/10, 2*time.Second) }

// track returns the lease of a granted claim: the token's existing lease if that is still held, otherwise a new one.
func (r *renewer) track(req *ClaimRequest, sent time.Time, granted *record) *Lease {
	r.mu.Lock()
	defer r.mu.Unlock()
	if l := r.leases[req.Token]; l != nil && l.key == req.Key && l.length == req.Lease && l.refresh(sent, req.Deadline) {
		return l
	}
	l := &Lease{
		grant: grant{
			key: req.Key, token: req.Token, length: req.Lease, retention: retention(req.Retention),
			created: granted.createdByClaim(), granted: granted, reports: req.Reports,
		},
		renewer: r, end: sent.Add(req.Lease), deadline: sent.Add(req.Deadline), renewalState: renewalState{renewAt: sent.Add(req.Lease / 3)},
	}
	r.leases[req.Token] = l
	if r.nextCheck.IsZero() || l.renewAt.Before(r.nextCheck) {
		r.wake()
	}
	return l
}

func (r *renewer) untrack(l *Lease) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.leases[l.token] == l {
		delete(r.leases, l.token)
	}
}

func (r *renewer) wake() {
	select {
	case r.wakeup <- struct{}{}:
	default:
	}
}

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
		if next := r.checkLeases(); !next.IsZero() {
			timer.Reset(time.Until(next))
		}
	}
}

// checkLeases checks every lease and returns when to check again.
func (r *renewer) checkLeases() time.Time {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	r.nextCheck = time.Time{}
	for token, l := range r.leases {
		if next, held := r.checkLease(l, now); !held {
			delete(r.leases, token)
		} else if r.nextCheck.IsZero() || next.Before(r.nextCheck) {
			r.nextCheck = next
		}
	}
	return r.nextCheck
}

// checkLease renews a lease that is due and returns when to check it again. It tests for expiry first, because a process
// that was suspended for longer than the lease must not renew a record that another replica may hold by now.
func (r *renewer) checkLease(l *Lease, now time.Time) (next time.Time, held bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	lostAt, due := l.end.Add(-lostMargin(l.length)), l.renewAt
	if !l.failing {
		due = due.Add(-l.length / 12) // renewing slightly early gives fewer, larger batches
	}
	switch {
	case l.state != leaseHeld:
	case !now.Before(lostAt):
		r.loseLocked(l)
	case l.renewing:
	case !now.Before(due):
		r.renewLocked(l, now)
	case l.renewAt.Before(lostAt):
		return l.renewAt, true
	}
	return lostAt, l.state == leaseHeld
}

func (r *renewer) renewLocked(l *Lease, now time.Time) {
	renewal := &request{op: l.operation(opRenew), onDone: func(done *request) { r.applyRenewal(l, done, now) }}
	renewal.op.lease = milliseconds(l.length)
	l.renewing = true
	if err := r.batcher.submit(renewal); err != nil {
		l.retryLocked(now)
	}
}

// applyRenewal handles the result of a renewal. It runs on a worker of the batcher.
func (r *renewer) applyRenewal(l *Lease, renewal *request, sent time.Time) {
	r.metrics.count(opRenew, renewal.err)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.renewing = false
	if l.state != leaseHeld {
		return
	}
	switch found := settlements[renewal.reply.code]; found {
	case Applied:
		l.extendLocked(sent)
	case FoundDone, NotOurs:
		switch {
		case found == l.ending:
			l.loseLocked() // not counted: the renewal ran after the holder's own result
		case l.reports && renewal.reply.record.showsReport(l.granted):
			l.state, l.end = leaseDropped, sent // a running request may finish, but none may begin
		default:
			r.loseLocked(l)
		}
	default: // the renewal failed
		l.retryLocked(time.Now())
	}
	r.wake()
}

func (r *renewer) loseLocked(l *Lease) {
	l.loseLocked()
	r.metrics.leaseLost.Inc()
}
