package pipeline

import (
	"context"
	"fmt"
	"log/slog"

	"rabbitonce/dedup"
	"rabbitonce/dedup/advice"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/broker/keepalive"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/flow"
	"rabbitonce/proxy/internal/policy"
	"rabbitonce/proxy/table"
	"rabbitonce/proxy/tracing"
)

// Publisher publishes to dead-letter and wait queues.
type Publisher interface {
	// Publish returns nil only after the broker has confirmed the message.
	Publish(ctx context.Context, to broker.Destination, msg broker.Publishing) error
	// Prepare declares a queue in the background.
	Prepare(ctx context.Context, to broker.Destination)
	// FrameSize is the size limit of a message's properties and headers.
	FrameSize(ctx context.Context) (int, error)
	// IsBlocked reports whether the broker currently blocks publishers.
	IsBlocked() bool
}

// Shared is what all queues of a process have in common.
type Shared struct {
	Cfg       *config.Config
	Log       *slog.Logger
	Store     *dedup.Store
	Holder    dedup.Holder
	Publisher Publisher
	Traces    *tracing.Tracer // nil without tracing
	StoreGate *flow.Gate
	Memory    *broker.Memory // nil: no limit
	Tables    *table.Pool
	Pool      broker.Pool
	Policies  *policy.Reader // nil: unchecked
}

// Queue consumes one queue and leads each delivery through its components, all of which are safe for concurrent use.
// It has many fields because it has one for each of them.
type Queue struct {
	cfg      *config.Queue
	log      *slog.Logger
	broker   *keepalive.Keeper
	guard    *policy.Guard
	consumer *flow.Dependency
	pause    *flow.Pause
	handlers handlerGroup

	intake      *intake
	order       *keyQueues // nil without ORDERING
	limiter     *flow.Limiter
	recorder    *recorder
	service     *service
	delayer     *delayer
	deadLetters *deadLetters
	journal     *journal
	work        *longWork // nil without FORWARD_WORK_MAX
}

// NewQueue wires a queue and registers its metrics. It connects to nothing.
func NewQueue(shared *Shared, cfg config.Queue, m *Metrics) (*Queue, error) {
	log, metrics := shared.Log.With("queue", cfg.Name), m.queue(cfg.Name, cfg.Forward.LongWork())
	service, err := newService(&cfg, log, metrics, shared.Traces)
	if err != nil {
		return nil, fmt.Errorf("open service of queue %s: %w", cfg.Name, err)
	}
	guard := shared.Policies.Guard(&cfg, shared.Cfg.Vhost(), log)
	publisher := guardedPublisher{shared.Publisher, guard}
	q := &Queue{
		cfg: &cfg, log: log, guard: guard, pause: flow.NewPause(), service: service,
		consumer: flow.NewDependency("consumer", log, metrics.sessionUp),
		delayer:  newDelayer(&cfg, publisher, flow.NewQuietDependency("wait queues", log, metrics.waitQueuesUp)),
	}
	q.broker = keepalive.New(shared.sourceBroker(&cfg), keepalive.Options{
		StandIn: shared.Pool.StandIn(shared.Cfg, cfg.Name),
		Queue:   &cfg, Vhost: shared.Cfg.Vhost(), Log: log, Idle: q.idle, Guard: guard,
	})
	q.broker.Declare = broker.SourceArguments(shared.Cfg, cfg)
	if cfg.Ordering.Enabled() {
		q.order = newKeyQueues()
		q.order.standby = newStandby(shared.Store, &cfg)
	}
	storeOptional := shared.Cfg.Dedup.OnStoreDown == dedup.StoreDownForward || q.observing()
	addWaiting := q.delayer.addWaiting
	q.intake = newIntake(q.deliver, q.handlers.start, addWaiting)
	q.limiter = flow.NewLimiter(&cfg, flow.LimiterOptions{
		Service: service.gate, Store: shared.StoreGate, StoreOptional: storeOptional,
		AddWaiting: addWaiting, Log: log, Target: service.client.Target(),
	})
	q.journal = &journal{log: log, metrics: metrics, nextAttempt: q.limiter.NextAttempt}
	q.journal.warnOf202.Store(q.cfg.Forward.LongWork())
	q.recorder = &recorder{
		cfg: &cfg, log: log, metrics: metrics, addWaiting: addWaiting, handlers: &q.handlers,
		store: shared.Store, holder: shared.Holder, gate: shared.StoreGate, storeOptional: storeOptional,
		locks: newKeyLocks(), late: make(chan struct{}, maxLateSuccesses),
	}
	q.deadLetters = &deadLetters{
		cfg: &cfg, log: log, publisher: publisher, recorder: q.recorder, journal: q.journal, delayer: q.delayer,
		dependency: flow.NewQuietDependency("dead letters", log, metrics.deadLettersUp),
		oversized:  newOversized(q, shared.Memory),
	}
	if q.observing() {
		q.journal.advisor = &advisor{queue: cfg.Name, log: log, learner: advice.NewLearner(cfg.Dedup.IDFrom)}
	}
	if cfg.Forward.LongWork() {
		q.work = newLongWork(q, shared, m)
	}
	if err := q.openTable(shared, m); err != nil {
		return nil, fmt.Errorf("open table of queue %s: %w", cfg.Name, err)
	}
	q.registerStatusMetrics(m)
	q.registerPauseMetrics(m)
	return q, nil
}

// Config returns the queue's settings.
func (q *Queue) Config() config.Queue { return *q.cfg }

// ServiceGate returns the gate of the queue's service, which the caller must run.
func (q *Queue) ServiceGate() *flow.Gate { return q.service.gate }

// Close closes the connections to the service and the broker. Other queues may share the latter, so it is for the shutdown only.
func (q *Queue) Close() {
	q.service.client.Close()
	q.broker.Close()
	if q.work != nil {
		q.work.broker.Close()
	}
}

func (q *Queue) observing() bool { return q.cfg.Dedup.Mode == dedup.ModeObserve }

// sourceBroker keeps an ordered queue off the shared connections, which another queue's failure can close. That would delete an
// auto-delete queue or count towards a delivery limit, and ORDERING allows neither a stand-in nor a wait queue to prevent it.
func (s *Shared) sourceBroker(cfg *config.Queue) *broker.Broker {
	if cfg.Ordering.Enabled() {
		return broker.Unshared(s.Cfg, cfg.Name)
	}
	return s.Pool.Consumer(s.Cfg, cfg.Name)
}
