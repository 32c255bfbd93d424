package pipeline

import (
	"context"
	"errors"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/internal/policy"
)

// prepareInterval spaces the calls of Publisher.Prepare, which must be repeated after a lost connection.
const prepareInterval = 10 * time.Second

// expiry says whether a delivery may be returned. The broker deletes one that returns after its expiration
// (https://www.rabbitmq.com/docs/ttl), and does not tell how much of that time is left.
type expiry uint8

const (
	expiryNone    expiry = iota
	expiryAllowed        // the service has not seen it, so it may expire as its publisher intended
	expiryBegun          // the work has begun, and must end as done or as a dead letter
)

// expiryOf must precede Queue.restore: the broker does not act on the expiration that a copy has in a header.
func expiryOf(d *broker.Delivery, queueTTL time.Duration) expiry {
	if d.Expiration == "" && queueTTL == policy.Never {
		return expiryNone
	}
	return expiryAllowed
}

func (m *message) markBegun() {
	if m.expiry == expiryAllowed {
		m.expiry = expiryBegun
	}
}

// begunEarlier reports whether a claim found unfinished work. This delivery may be all that is left of it.
func begunEarlier(c dedup.Claim) bool {
	if c.Verdict == dedup.Claimed {
		return c.Record.Attempts > 1 || c.Record.EverUnknown
	}
	return c.Verdict != dedup.Done && c.Verdict != dedup.Conflict
}

// prepareRescue declares the queues that giveBack may need. A shutdown that cuts off a request has less than
// publish.SettlingTime left.
func (q *Queue) prepareRescue(abortCtx context.Context, m *message) {
	if m.expiry == expiryNone {
		return
	}
	d := q.delayer
	if last := d.prepared.Load(); time.Since(time.Unix(last, 0)) < prepareInterval || !d.prepared.CompareAndSwap(last, time.Now().Unix()) {
		return
	}
	if !q.cfg.Ordering.Enabled() {
		d.publisher.Prepare(abortCtx, broker.WaitQueue(q.cfg.Name, d.steps[0]))
	}
	if (q.cfg.Ordering.Enabled() || q.copiesExpire()) && q.cfg.DeadLetterMode != config.DeadLetterByReject {
		d.publisher.Prepare(abortCtx, broker.DeadLetterQueue(q.cfg.DeadLetterQueue))
	}
}

// copiesExpire reports whether a copy that returns from a wait queue can be deleted without a trace, because the source queue's TTL
// starts again and no replica may be consuming. A TTL that outlasts all retries is not worth a dead letter at every deploy.
func (q *Queue) copiesExpire() bool {
	limits := q.limits()
	return limits.MessageTTL < q.cfg.Retry.MaxAge && !limits.DeadLetters
}

// giveBack decides how an unfinished delivery leaves this process. Begun work that can expire is copied first, even if the session
// is lost: the broker may have deleted the original, and otherwise the copy is a duplicate like any other.
func (q *Queue) giveBack(abortCtx, drainCtx context.Context, m *message) result {
	if m.expiry != expiryBegun {
		return q.delayer.avoidDeliveryLimit(abortCtx, drainCtx, m, q.limits().ReturnsLimit())
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(abortCtx), finalMoveTimeout)
	defer cancel()
	moved := q.delayer.move(ctx, m, q.delayer.steps[0])
	stillConsuming := errors.Is(context.Cause(drainCtx), errConsumerTimeout)
	if (!moved || q.copiesExpire() && !stillConsuming) && !q.deadLetters.keepCopy(ctx, m) {
		q.log.Warn("a message with an expiration returns to its queue unfinished: the broker deletes it if it has expired", "id", m.logID())
	}
	if moved {
		return settleAs(dispositionDelayed)
	}
	return settleAs(dispositionReturned)
}

// keepCopy publishes a dead letter for a message that no wait queue protects, as under ORDERING. The record is left alone, and the
// message still returns: if it has not expired, it is processed.
func (d *deadLetters) keepCopy(ctx context.Context, m *message) bool {
	if d.cfg.DeadLetterMode == config.DeadLetterByReject {
		return d.rejectRefusal() == nil // the broker sends an expired message to the queue's dead-letter exchange
	}
	info := DeadLetterInfo{
		Reason: dedup.ReasonMaxAge, Attempts: m.request.Attempt, FirstSeen: m.firstSeen,
		Problem: "the message returned to its queue unfinished, and its expiration may be over. Redrive this copy: it is skipped if it was done",
	}
	if ctx.Err() != nil || d.publishOnce(ctx, m, info) != nil {
		return false
	}
	d.journal.noteDeadLetter(m, info, d.cfg.DeadLetterQueue)
	return true
}
