package pipeline

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/backoff"
	"rabbitonce/proxy/broker/session"
)

// recordTimeout bounds one try to write a result, which goes on when the POSTs are cut off, so that what they ended in is
// written down. With the tenth that may be added it ends before that half of the reserve is over, unless SHUTDOWN_GRACE is under 9 s: a
// success that a silent store does not take is acknowledged in time.
const recordTimeout = ShutdownReserve * 4 / 10

// patience hands out contexts that end after recordTimeout, or up to a tenth later: all results that are written at about the
// same time have one, and its timer, in common. Safe for concurrent use; the zero value is ready.
type patience struct {
	mu   sync.Mutex
	ends time.Time       // of the latest
	ctx  context.Context //nolint:containedctx // it is what is handed out
}

func (p *patience) context() context.Context {
	const shared = recordTimeout / 10
	p.mu.Lock()
	defer p.mu.Unlock()
	if now := time.Now(); p.ends.Sub(now) < recordTimeout {
		ctx, cancel := context.WithCancelCause(context.Background())
		time.AfterFunc(recordTimeout+shared, func() { cancel(context.DeadlineExceeded) })
		p.ctx, p.ends = ctx, now.Add(recordTimeout+shared)
	}
	return p.ctx
}

// record writes a result under the claim, trying until the store has answered or work has ended.
func (q *Queue) record(work context.Context, write func(context.Context) (dedup.Settlement, error)) (dedup.Settlement, error) {
	pauses := backoff.Backoff{First: pollFirst, Last: pollLast}
	for {
		result, err := write(q.patience.context())
		if err == nil || errors.Is(err, dedup.ErrForeignRecord) {
			return result, err
		}
		q.storeFailed(err)
		if backoff.Sleep(work, pauses.Next()) != nil {
			return write(q.patience.context()) // the last word
		}
	}
}

// recordSuccess writes `done`, and has the delivery settled after that. It must be written before the ack: a crash between the two then
// costs a duplicate that is recognised, not one that is executed. The handler does not wait for it and goes on with another delivery.
func (q *Queue) recordSuccess(work context.Context, m *Message, lease *dedup.Lease, status int) ending {
	q.enterHandler()
	q.store.SucceedThen(lease, status, m.fingerprint, recordTimeout, func(err error) {
		end := func() {
			defer q.leaveHandler()
			q.insist(work, m, lease, status, err)
		}
		if err != nil || q.Log.Enabled(work, slog.LevelDebug) { // a log that nobody reads holds up whoever writes to it
			go end()
			return
		}
		end()
	})
	return ending{fate: fateDone, later: true}
}

// recorded ends the life of a delivery whose success is written. It waits for nothing.
func (q *Queue) recorded(work context.Context, m *Message, lease *dedup.Lease, end fate) {
	q.wellDone()
	q.Undone.over(m.key)
	q.finish(work, m, lease, end)
}

// finish is what handle and turn leave undone when a success is recorded later.
func (q *Queue) finish(work context.Context, m *Message, lease *dedup.Lease, end fate) {
	lease.Drop()
	q.copies.leave(m.key)
	q.settle(work, m, ending{fate: end})
	m.place.leave()
}

// insist writes a success that was not written at first, for the reason given; nil is that it was. When that does not succeed while
// the lease lives, or before work ends, the delivery is acknowledged all the same, since the work is done and a redelivery would do it
// again; writing goes on as long as the process lives.
func (q *Queue) insist(work context.Context, m *Message, lease *dedup.Lease, status int, err error) {
	pauses := backoff.Backoff{First: pollFirst, Last: pollLast}
	end := fateDone
	for err != nil {
		q.storeFailed(err)
		stopped := errors.Is(err, dedup.ErrForeignRecord) || backoff.Sleep(work, pauses.Next()) != nil
		if end == fateDone && (stopped || lease.Left() <= 0) {
			end = fateUnrecorded
			q.Metrics.unrecorded.Inc()
			q.Log.Error("the success of a message could not be recorded: it is acknowledged, and recording goes on; a copy that comes meanwhile would be executed again",
				"id", m.logID(), "error", err.Error())
			m.session.Settle(m.DeliveryTag, session.Ack)
			m.place.leave() // it is settled: those behind it need not wait for the store
		}
		if stopped {
			q.finish(work, m, lease, end)
			return
		}
		try, over := context.WithTimeout(work, recordTimeout) // at the end there is no time for a store that has failed before
		latest := q.store.Succeed(try, m.key, status, m.fingerprint, q.cfg.Dedup.Retention)
		over()
		if latest == nil || work.Err() == nil {
			err = latest
		}
	}
	q.recorded(work, m, lease, end)
}

// release gives a claim back as it was found: nothing was sent under it.
func (q *Queue) release(work context.Context, l *dedup.Lease) {
	if _, err := q.record(work, func(ctx context.Context) (dedup.Settlement, error) { return q.store.Release(ctx, l) }); err != nil {
		q.Log.Warn("a claim could not be given back; its next attempt will be flagged as of unknown outcome", "error", err.Error())
	}
}

// abandon gives back what a claim took that is no longer wanted: the lease held, if its reply came. claimErr is the
// claim's error: its reply was lost, and it may have been granted.
func (q *Queue) abandon(work context.Context, m *Message, req dedup.ClaimRequest, held *dedup.Lease, claimErr error) {
	switch {
	case held != nil:
		q.release(work, held)
	case claimErr != nil:
		if _, err := q.store.Abandon(q.patience.context(), req); err != nil {
			q.Log.Warn("a claim whose reply was lost could not be given back", "id", m.logID(), "error", err.Error())
		}
	}
}

// storeFailed closes the store's gate, unless the error is about one key alone.
func (q *Queue) storeFailed(err error) {
	if !errors.Is(err, dedup.ErrForeignRecord) {
		q.storeGate.Close(err)
	}
}
