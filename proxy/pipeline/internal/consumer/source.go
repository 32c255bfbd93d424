package consumer

import (
	"context"
	"errors"
	"log/slog"
	"math"
	"sync"
	"time"

	"rabbitonce/proxy/backoff"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/broker/keepalive"
	"rabbitonce/proxy/broker/session"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/flow"
	"rabbitonce/proxy/internal/policy"
	"rabbitonce/proxy/pipeline/internal/delivery"
	"rabbitonce/proxy/pipeline/internal/message"
	"rabbitonce/proxy/pipeline/internal/oversized"
	"rabbitonce/proxy/pipeline/internal/retry"
	"rabbitonce/proxy/pipeline/internal/telemetry"
)

const (
	// streamDelay is the wait after the queue turned out to be a stream, which an operator has to replace.
	streamDelay = 30 * time.Second
	// untilResumed is a wait that only a pause or the shutdown ends.
	untilResumed = time.Duration(math.MaxInt64)
)

// Order is how the deliveries of a source queue follow each other: [Unordered], or package ordering.
type Order interface {
	// Join gives a delivery its position. It is called in the order of delivery, with the context of the session.
	Join(drainCtx context.Context, d *broker.Delivery) message.Position
	// Deliver runs in a handler.
	Deliver(a message.Arrival)
	// Watch is that of Queue.
	Watch(ctx context.Context, s *Session)
}

// Source is the Queue that QUEUES names.
type Source struct {
	Cfg       *config.Queue
	Log       *slog.Logger
	Loop      *Loop
	Keeper    *keepalive.Keeper
	State     *flow.Dependency // up while there is a consumer
	Telemetry *telemetry.Telemetry
	Waits     *retry.Waits
	Oversized *oversized.Tracker
	Observer  session.Observer
	Handlers  *delivery.Handlers
	Intake    *Intake
	Order     Order
	Advisor   *Advisor // nil unless DEDUP_MODE=observe

	head undecodable // owned by the loop

	firstReturn sync.Once // of a message from a wait queue or a redrive
}

// Open implements Queue.
func (q *Source) Open(ctx context.Context) (*session.Session, error) {
	c, err := q.Keeper.Consume(ctx, q.Cfg.Name, q.head.prefetch(q.Cfg.Prefetch))
	if err != nil {
		return nil, err
	}
	q.State.Up()
	if c.Declared {
		q.Log.Warn("the queue was missing and was declared as a quorum queue", "arguments", q.Keeper.DeclaredArguments(c),
			"hint", "it has no bindings. A publisher that declares it too must pass durable and these arguments, or gets 406 PRECONDITION_FAILED. "+
				"If this queue should already exist, check its name in QUEUES")
	}
	s := session.New(c, q.Cfg.Prefetch)
	s.Observe(q.Observer)
	s.Slots, s.Ordered, s.Limits = flow.WorkerSlots(q.Cfg.Forward)*max(q.Cfg.Forward.Batch, 1), q.Cfg.Ordering.Enabled(), q.Limits
	return s, nil
}

// Limits are those in force on the queue.
func (q *Source) Limits() *policy.Limits { return &q.Loop.Guard.Verdict().Source }

// Receive implements Queue.
func (q *Source) Receive(a message.Arrival) {
	a.Expiry = message.ExpiryOf(a.Delivery, q.Limits().MessageTTL)
	a.Delivered = message.RoutingKeysOf(a.Delivery)
	var seenBefore bool
	if a.FirstSeen, seenBefore = message.Restore(q.Cfg.Name, a.Delivery); !seenBefore {
		q.Advisor.learn(a.Delivery)
	}
	if a.Delivered.Key != a.Delivery.RoutingKey {
		q.firstReturn.Do(func() { q.Log.Info(policy.ChangesOnReturn) })
	}
	a.Position = q.Order.Join(a.DrainCtx, a.Delivery)
	q.Intake.Add(a)
}

// Ended implements Queue.
func (q *Source) Ended(err error, handled bool, delays *backoff.Backoff) time.Duration {
	if errors.Is(err, session.ErrRenew) {
		if err := q.Oversized.CheckReturns(q.Limits().Returns); err != nil {
			q.State.Down(err)
			return untilResumed
		}
		return 0
	}
	q.Telemetry.CountSessionEnd(broker.EndReasonOf(err))
	q.State.Down(err)
	q.Keeper.Invalidate()
	switch delay := q.head.sessionEnded(err, handled); {
	case errors.Is(err, broker.ErrUndecodable), errors.Is(err, message.ErrServiceDown):
		return delay
	case errors.Is(err, broker.ErrStream):
		return streamDelay
	}
	return delays.Next()
}

// AwaitResume implements Queue.
func (q *Source) AwaitResume(drainCtx context.Context) {
	q.ReportPause(drainCtx)
	q.head = undecodable{}
}

// ReportPause shows a pause in the status until it or ctx ends, and marks the queue as drained when its last POST has finished.
func (q *Source) ReportPause(ctx context.Context) {
	if q.State.Status().Why != flow.ErrPaused.Why() { // an ordered session may have reported this pause already
		q.Telemetry.CountSessionEnd(broker.EndPausedByOperator)
	}
	q.State.Suspend()
	for q.Loop.Pause.IsPaused() && ctx.Err() == nil {
		resumed := q.Loop.Pause.Resumed()
		select {
		case <-q.Handlers.InFlight.Empty():
			q.Loop.Pause.MarkDrained()
			q.Log.Info("drained: no message of the queue is in flight")
		case <-resumed:
		case <-ctx.Done():
		}
		select {
		case <-resumed:
		case <-ctx.Done():
		}
	}
}
