// Package deadletter composes and publishes dead letters.
// It is the middle of this order, whose rest is in package delivery: record `dead`, publish, confirm, ack, delete the record.
package deadletter

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/forward"
	"rabbitonce/proxy/backoff"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/broker/keepalive"
	"rabbitonce/proxy/broker/publish"
	"rabbitonce/proxy/broker/session"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/flow"
	"rabbitonce/proxy/internal/failure"
	"rabbitonce/proxy/internal/policy"
	"rabbitonce/proxy/pipeline/internal/message"
	"rabbitonce/proxy/pipeline/internal/oversized"
	"rabbitonce/proxy/pipeline/internal/retry"
	"rabbitonce/proxy/pipeline/internal/telemetry"
)

// confirmGrace is how long a drain still waits for a confirm. Without one, the next consumer publishes the dead letter again.
const confirmGrace = 2 * time.Second

// Publisher publishes the dead letters of one queue. It is safe for concurrent use.
type Publisher struct {
	Cfg       *config.Queue
	Log       *slog.Logger
	Broker    retry.Publisher
	Exchanges ExchangePublisher // nil if Broker can only publish to queues
	State     *flow.Dependency
	Telemetry *telemetry.Telemetry
	Waits     *retry.Waits
	Oversized *oversized.Tracker
	Guard     *policy.Guard
	Keeper    *keepalive.Keeper
	Store     *dedup.Store
	StoreGate *flow.Gate

	refusals    refusals
	compressing sync.Mutex // held while a compressed copy is in memory
}

// Publish retries until the broker confirms the dead letter, or the message's copy in a wait queue (refused.go). If drainCtx ends
// first, the delivery is returned and its next consumer publishes it. For DEADLETTER_MODE=reject, see reject.go.
func (p *Publisher) Publish(drainCtx context.Context, m *message.Message, l message.DeadLetter) message.Next {
	if p.byReject() && p.canRejectAtOnce(m) {
		p.State.Up()
		return settle(message.KindReject, l)
	}
	defer p.Waits.Begin(m)()
	refusal := refusal{Publisher: p, m: m}
	defer refusal.end()
	if m.Key != "" { // messages without an ID are only counted, after the confirm
		p.Telemetry.Failures.AddDeadLetter(m, l, failure.UnpublishedDeadLetter)
	}
	if l.FirstSeen.IsZero() {
		l.FirstSeen = m.FirstSeen
	}
	delays := backoff.Backoff{First: 200 * time.Millisecond, Last: 10 * time.Second}
	defer p.Oversized.Trying.CompareAndSwap(m, nil)

	try := func() (message.Next, error) { return p.try(drainCtx, m, l) }
	if p.byReject() {
		rejection := p.newRejection(m)
		try = func() (message.Next, error) { return rejection.try(drainCtx, l) }
	}

	for drainCtx.Err() == nil {
		next, err := try()
		if err == nil {
			p.State.Up()
			return next
		}
		if errors.Is(err, publish.ErrTooLarge) {
			if next := p.tooLarge(m, l, err); next.Kind != message.KindAgain {
				return next
			}
		}
		if drainCtx.Err() == nil && refusal.wait(drainCtx, l, err, delays.Next()) {
			return message.Ack(message.Moved)
		}
	}
	return message.Requeue()
}

func settle(kind message.Kind, l message.DeadLetter) message.Next {
	return message.Next{Kind: kind, Outcome: message.DeadLettered, Dead: &l}
}

// try makes one try with DEADLETTER_QUEUE, and returns the settlement that follows if there is no error.
func (p *Publisher) try(drainCtx context.Context, m *message.Message, l message.DeadLetter) (message.Next, error) {
	if err := p.publishToFit(drainCtx, m, l); err != nil {
		return message.Requeue(), err
	}
	if p.Oversized.Trying.Load() == m { // the broker's limit has been raised
		m.Session.Recall()
	}
	p.Telemetry.DeadLettered(m, l, p.Cfg.DeadLetterQueue)
	return settle(message.KindAck, l), nil
}

func (p *Publisher) byReject() bool { return p.Cfg.DeadLetterMode == config.DeadLetterByReject }

// confirmContext outlasts drainCtx by confirmGrace, unless the session is lost and cannot ack anyway.
func confirmContext(drainCtx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(context.WithoutCancel(drainCtx))
	stop := context.AfterFunc(drainCtx, func() {
		if cause := context.Cause(drainCtx); errors.Is(cause, session.ErrEnded) {
			cancel(cause)
		} else {
			time.AfterFunc(confirmGrace, func() { cancel(cause) })
		}
	})
	return ctx, func() {
		stop()
		cancel(nil)
	}
}

// publishOnce publishes to DEADLETTER_QUEUE.
func (p *Publisher) publishOnce(drainCtx context.Context, m *message.Message, l message.DeadLetter) error {
	ctx, cancel := confirmContext(drainCtx)
	defer cancel()
	frameSize, err := p.Broker.FrameSize(ctx)
	if err != nil {
		return err
	}
	l.OutcomesKnown = p.Cfg.Forward.OnUnknown == forward.UnknownTable && !l.KeepRecord && m.Unclaimed.Unknown == 0 && !m.RedrivenInDoubt()
	msg, leftOut := Compose(p.Cfg.Name, m.Delivery, l, frameSize)
	err = p.Broker.Publish(ctx, broker.DeadLetterQueue(p.Cfg.DeadLetterQueue), msg)
	if err == nil && len(leftOut) > 0 {
		p.Log.Warn("headers of the message did not fit into its dead letter and were left out, the largest first",
			"id", m.LogID(), "left_out", len(leftOut))
	}
	return err
}
