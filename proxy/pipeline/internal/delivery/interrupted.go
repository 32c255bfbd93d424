package delivery

import (
	"context"
	"errors"
	"time"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/broker/publish"
	"rabbitonce/proxy/broker/session"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/pipeline/internal/message"
)

// A shutdown, a pause, an outage of the service and the end of its session all interrupt a delivery by ending its drainCtx:
//
//   - A request in flight goes on, and its outcome is recorded. A success is acked, if the session still can.
//   - At shutdown, abortCtx cuts that request off in the end. Its outcome is recorded as unknown: see timeout_and_lookup.go.
//   - A claim under which nothing was sent is released, so it uses up no attempt.
//   - A dead letter that is being published gets two more seconds for its confirm. Otherwise its next consumer publishes it.
//   - Every other wait ends, and the delivery is requeued, unless giveBack finds that unsafe. Under ORDERING a pause holds it instead.

const (
	// finalMoveTimeout is for one try of a move or a backup at the end of a session. On a new connection, each queue settles again.
	finalMoveTimeout = publish.SettlingTime + 2*time.Second
	// prepareInterval spaces the calls of Publisher.Prepare, which must be repeated after a lost connection.
	prepareInterval = 10 * time.Second
)

// giveBack decides how an interrupted delivery leaves this process. It goes through a wait queue if a requeue could lose it: to its
// expiration, or to the delivery limit. One that follows a job leaves its source queue too, where it could end up behind the backlog.
func (d *Deliverer) giveBack(drainCtx context.Context, m *message.Message) message.Next {
	if m.Position.MayLackBody() {
		return message.Requeue()
	}

	stillConsuming := errors.Is(context.Cause(drainCtx), message.ErrConsumerTimeout)
	moved := false
	switch {
	case m.Expiry == message.ExpiryBegun: // even without a session: the broker may have deleted the original
		moved = rescue(func(ctx context.Context) bool { return d.Waits.Move(ctx, m, d.Waits.ShortestStep()) })

		needsBackup := d.DeadLetters.RequeueNeedsBackup(m)
		if moved {
			needsBackup = d.DeadLetters.MoveNeedsBackup() && !stillConsuming
		}
		if !needsBackup {
			break
		}

		safe := rescue(func(ctx context.Context) bool { return d.DeadLetters.BackUp(ctx, m) })
		if !safe {
			d.Log.Warn("a message with an expiration returns to its queue unfinished: the broker deletes it if it has expired", "id", m.LogID())
		}
	case errors.Is(context.Cause(drainCtx), session.ErrEnded): // the broker has taken it back
	case stillConsuming, broker.DeliveryCount(m.Delivery) >= d.Guard.Verdict().Source.ReturnsLimit(), m.Job.Following && !m.Job.InWorkQueue:
		ctx, cancel := finalContext()
		defer cancel()
		moved = d.Waits.Move(ctx, m, config.ReturnStep)
	}
	if moved {
		return message.Ack(message.Moved)
	}
	return message.Requeue()
}

// finalContext is for one publish of giveBack. No interruption ends it, so that it also serves after a POST was cut off.
func finalContext() (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.Background(), finalMoveTimeout)
}

// rescue publishes what may be a message's only copy. It tries again after a failure other than a timeout: the publishing
// connection may have broken unnoticed, and the second try connects again.
func rescue(publishCopy func(context.Context) bool) bool {
	for range 2 {
		ctx, cancel := finalContext()
		safe := publishCopy(ctx)
		timedOut := ctx.Err() != nil
		cancel()

		if safe || timedOut {
			return safe
		}
	}
	return false
}

// prepareRescue declares the queues that giveBack may need. A shutdown that cuts off a request has less than
// publish.SettlingTime left.
func (d *Deliverer) prepareRescue(abortCtx context.Context, m *message.Message) {
	if m.Expiry == message.ExpiryNone {
		return
	}
	if last := d.prepared.Load(); time.Since(time.Unix(last, 0)) < prepareInterval || !d.prepared.CompareAndSwap(last, time.Now().Unix()) {
		return
	}
	if !d.Cfg.Ordering.Enabled() {
		d.Publisher.Prepare(abortCtx, broker.WaitQueue(d.Cfg.Name, d.Waits.ShortestStep()))
	}
	if (d.Cfg.Ordering.Enabled() || d.DeadLetters.MoveNeedsBackup()) && d.Cfg.DeadLetterMode != config.DeadLetterByReject {
		d.Publisher.Prepare(abortCtx, broker.DeadLetterQueue(d.Cfg.DeadLetterQueue))
	}
}
