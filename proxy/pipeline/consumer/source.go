package consumer

import (
	"context"
	"errors"
	"log/slog"
	"math"
	"sync"
	"time"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/broker/keepalive"
	"rabbitonce/proxy/broker/policy"
	"rabbitonce/proxy/broker/session"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/flow"
	"rabbitonce/proxy/pipeline/consumer/lostconsumer"
	"rabbitonce/proxy/pipeline/delivery"
	"rabbitonce/proxy/pipeline/message"
	"rabbitonce/proxy/pipeline/oversized"
	"rabbitonce/proxy/pipeline/replicas"
	"rabbitonce/proxy/pipeline/retry"
	"rabbitonce/proxy/pipeline/telemetry"
	"rabbitonce/proxy/status/backlog"
	"rabbitonce/proxy/status/drops"
	"rabbitonce/proxy/wait"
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
	// Deliver processes a delivery. It runs in a handler's goroutine, so it may block.
	Deliver(arrival message.Arrival)
	// Watch starts the background checks that may end a session, like [Queue.Watch].
	Watch(ctx context.Context, s *Session)
}

// Binder keeps the bindings of a source queue.
type Binder interface {
	// BindSoon is called whenever a consumer has started, because the queue may be new. It must not block.
	BindSoon()
}

// SourceOptions connect a Source to its queue.
type SourceOptions struct {
	Cfg       *config.Queue
	Log       *slog.Logger
	Member    *replicas.Member
	Loop      *Loop
	Keeper    *keepalive.Keeper
	Binder    Binder
	State     *flow.Dependency // up while there is a consumer
	Telemetry *telemetry.Telemetry
	Waits     *retry.Waits
	Oversized *oversized.Tracker
	Observer  session.Observer
	Handlers  *delivery.Handlers
	Replies   *ReplyWatch
	Keys      *KeyWatch
	Lost      *lostconsumer.Tracker
	Backlog   *backlog.Watch
	Drops     *drops.Watch
	Advisor   *Advisor // nil unless DEDUP_MODE=observe
}

// Source implements Queue for a source queue, which is one of the queues in QUEUES.
type Source struct {
	SourceOptions
	Order    Order
	Intake   *Intake
	Progress Progress
	Brake    *BrakeWatch

	// The goroutine of Loop.Run owns these.
	undecodable undecodable
	opened      *session.Session // nil unless the latest Open has succeeded

	logFirstReturn sync.Once // for the first message that returns from a wait queue or a redrive
}

// NewSource returns a Source with the Order that newOrder builds for it.
func NewSource(opts SourceOptions, newOrder func(*Source) Order) *Source {
	q := &Source{SourceOptions: opts}
	q.Brake = &BrakeWatch{source: q, brake: opts.Loop.Limiter.Brake}
	q.Order = newOrder(q)
	q.Intake = NewIntake(q.Order.Deliver, opts.Handlers.Start, opts.Waits.Add)
	q.Intake.batched = opts.Cfg.Forward.Batches()
	return q
}

// Open implements Queue. It starts a consumer on the source queue, and returns its session.
func (q *Source) Open(ctx context.Context) (*session.Session, error) {
	q.opened = nil

	fetchSingly, err := q.Brake.awaitTrial(ctx)
	if err != nil {
		return nil, err
	}

	prefetch := q.undecodable.prefetch(q.Cfg.Prefetch)
	if fetchSingly {
		prefetch = 1
	}

	consumer, err := q.Lost.Consume(ctx, func() (*broker.Consumer, error) { return q.startConsumer(ctx, prefetch) })
	if err != nil {
		return nil, err
	}
	if q.Keeper.Facts().Type == broker.TypeStream { // a session would notice that only with the first delivery
		consumer.Close()
		return nil, broker.ErrStream
	}

	q.Binder.BindSoon()
	q.State.Up()
	if consumer.Declared {
		q.Log.Warn("the queue was missing and was declared as a quorum queue",
			"arguments", q.Keeper.DeclaredArguments(consumer),
			"hint", "it has no bindings, except those of RABBITMQ_BIND. "+
				"A publisher that declares it too must pass durable and these arguments, or gets 406 PRECONDITION_FAILED. "+
				"If this queue should already exist, check its name in QUEUES")
	}

	messagesPerSlot := max(q.Cfg.Forward.Batch, 1)

	s := session.New(consumer, q.Cfg.Prefetch, q.Observer)
	s.Slots = flow.WorkerSlots(q.Cfg.Forward) * messagesPerSlot
	s.Ordered = q.Cfg.Ordering.Enabled()
	s.Limits = q.Limits

	q.opened = s
	return s, nil
}

// Limits returns the limits that the broker currently applies to the queue.
func (q *Source) Limits() *policy.Limits { return &q.Loop.Guard.Verdict().Source }

// Receive implements Queue. It restores a message that returns from a wait queue or a redrive, gives the delivery its
// position in the order, and queues it for a handler.
func (q *Source) Receive(arrival message.Arrival) {
	// Note the expiry and the routing keys as the broker sees them, before Restore puts the original ones back.
	arrival.Expiry = message.ExpiryOf(arrival.Delivery, q.Limits().MessageTTL)
	arrival.Delivered = message.RoutingKeysOf(arrival.Delivery)
	delivered := route{exchange: arrival.Delivery.Exchange, key: arrival.Delivery.RoutingKey}
	expirationAtBroker := arrival.Delivery.Expiration

	firstSeen, seenBefore := message.Restore(q.Cfg.Name, arrival.Delivery)
	arrival.FirstSeen = firstSeen
	arrival.SeenBefore = seenBefore
	if !seenBefore {
		q.Advisor.learn(arrival.Delivery)
		q.Replies.check(arrival.Delivery)
	}

	q.Keys.check(delivered, arrival.Delivery)
	q.Brake.sampleDelivery(arrival.Delivery, expirationAtBroker)

	keyWasRestored := arrival.Delivered.Key != arrival.Delivery.RoutingKey
	if keyWasRestored {
		q.logFirstReturn.Do(func() { q.Log.Info(policy.ChangesOnReturn) })
	}

	arrival.Position = q.Order.Join(arrival.DrainCtx, arrival.Delivery)
	q.Intake.Add(arrival)
}

// Ended implements Queue. It reports that a session ended with err, and returns the wait before the next session.
func (q *Source) Ended(err error, handled bool, delays *wait.Backoff) time.Duration {
	if q.opened != nil {
		q.Lost.NoteEnd(q.opened, q.Progress.latestDeliveries(), err)
	}

	if errors.Is(err, retry.ErrBrakeChanged) {
		return 0 // the session ended on purpose, and Open waits for the brake
	}

	if errors.Is(err, session.ErrRenew) {
		// The session ended on purpose. The next one starts at once, unless the delivery limit is near.
		if err := q.Oversized.CheckReturns(q.Limits().Returns); err != nil {
			q.State.Down(err)
			return untilResumed
		}
		return 0
	}

	q.Telemetry.CountSessionEnd(broker.EndReasonOf(err))
	q.State.Down(err)
	q.Keeper.Invalidate()
	isolationDelay := q.undecodable.sessionEnded(err, handled)

	switch {
	case errors.Is(err, broker.ErrUndecodable):
		return isolationDelay
	case message.IsHold(err):
		return 0 // the loop waits for the service anyway
	case errors.Is(err, broker.ErrStream):
		return streamDelay
	default:
		return delays.Next()
	}
}

// AwaitResume implements Queue. A queue that an undecodable message has stopped starts afresh after the pause.
func (q *Source) AwaitResume(drainCtx context.Context) {
	q.ReportPause(drainCtx)
	q.undecodable.reset()
}

// ReportPause shows the queue as paused, and blocks until it is resumed or ctx ends. Meanwhile it marks the queue as
// drained when its last request has finished.
func (q *Source) ReportPause(ctx context.Context) {
	alreadyReported := q.State.Status().Why == flow.ErrPaused.Why() // by an ordered session
	if !alreadyReported {
		q.Telemetry.CountSessionEnd(broker.EndPausedByOperator)
	}
	q.State.Suspend()

	// The loop repeats if the queue is paused again right after a resume.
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
