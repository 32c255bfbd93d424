package pipeline

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"math"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"rabbitonce/dedup"
	"rabbitonce/dedup/advice"
	"rabbitonce/dedup/id"
	"rabbitonce/forward"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/broker/keepalive"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/flow"
	"rabbitonce/proxy/internal/policy"
	"rabbitonce/proxy/internal/proxyprobe"
	"rabbitonce/proxy/internal/wait"
	"rabbitonce/proxy/pipeline/internal/batching"
	"rabbitonce/proxy/pipeline/internal/consumer"
	"rabbitonce/proxy/pipeline/internal/deadletter"
	"rabbitonce/proxy/pipeline/internal/delivery"
	"rabbitonce/proxy/pipeline/internal/longwork"
	"rabbitonce/proxy/pipeline/internal/message"
	"rabbitonce/proxy/pipeline/internal/ordering"
	"rabbitonce/proxy/pipeline/internal/outage"
	"rabbitonce/proxy/pipeline/internal/oversized"
	"rabbitonce/proxy/pipeline/internal/resolve"
	"rabbitonce/proxy/pipeline/internal/retry"
	"rabbitonce/proxy/pipeline/internal/service"
	"rabbitonce/proxy/pipeline/internal/telemetry"
	"rabbitonce/proxy/republish"
	"rabbitonce/proxy/table"
	"rabbitonce/proxy/tracing"
)

// Publisher publishes to dead-letter and wait queues.
type Publisher = retry.Publisher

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

	probeTests wait.Semaphore // see outage.Options
}

// NewQueue wires a queue and registers its metrics. It connects to nothing.
func NewQueue(shared *Shared, cfg config.Queue, m *Metrics) (*Queue, error) {
	q := &Queue{cfg: &cfg, log: shared.Log.With("queue", cfg.Name), features: new([]feature)}
	var err error
	if q.transport, err = openTransport(q.cfg, q.log); err != nil {
		return nil, fmt.Errorf("open service of queue %s: %w", cfg.Name, err)
	}
	w := wiring{Queue: q, Shared: shared, metrics: m.registry}
	w.addCore()
	w.addOutageWatch()
	if cfg.Ordering.Enabled() {
		w.addOrdering()
	}
	if cfg.Forward.LongWork() {
		w.addLongWork()
	}
	if cfg.Forward.Batches() {
		w.addBatches()
	}
	if err := w.addResolver(); err != nil {
		return nil, fmt.Errorf("open table of queue %s: %w", cfg.Name, err)
	}
	w.addMetrics()
	return q, nil
}

// openTransport chooses how requests reach the service.
func openTransport(cfg *config.Queue, log *slog.Logger) (service.Transport, error) {
	client, err := forward.New(cfg.Forward, cfg.Name)
	if err != nil {
		return nil, err
	}
	client.SetLogger(log)
	return client, nil
}

// wiring builds one Queue.
type wiring struct {
	*Queue
	*Shared
	metrics *telemetry.Registry
}

// addCore wires the parts that every queue has.
func (w wiring) addCore() {
	cfg, log, observing := w.cfg, w.log, w.cfg.Dedup.Mode == dedup.ModeObserve
	guard, handlers := w.Policies.Guard(cfg, w.Cfg.Vhost(), log), new(delivery.Handlers)
	publisher, memory := guardedPublisher{w.Publisher, guard}, cmp.Or(w.Memory, broker.NewMemory(math.MaxInt64, 1))
	records := &delivery.Records{
		Store: w.Store, Holder: w.Holder, Gate: w.StoreGate, Optional: observing || w.Cfg.Dedup.OnStoreDown == dedup.StoreDownForward, Log: log,
	}
	var limiter *flow.Limiter
	notes := telemetry.New(cfg, log, w.metrics, func(due time.Time) time.Time { return limiter.NextAttempt(due) })
	target := service.New(cfg, log, w.transport, notes, w.gauge("service_up", "1 while the queue's service answers."), w.Traces)
	waits := retry.NewWaits(cfg, publisher, flow.NewQuietDependency("wait queues", log,
		w.gauge("wait_queue_publishing_up", "0 while a message cannot be moved to a wait queue.")), memory)
	limiter = flow.NewLimiter(cfg, flow.LimiterOptions{
		Service: target.Gate, Store: w.StoreGate, StoreOptional: records.Optional, AddWaiting: waits.Add, Log: log, Target: w.transport.Target(),
	})
	w.loop = &consumer.Loop{Pause: flow.NewPause(), Guard: guard, Service: target.Gate, Limiter: limiter}
	keeper := w.newKeeper()
	large := &oversized.Tracker{
		Memory: memory, Log: log, Keeper: keeper,
		State: flow.NewQuietDependency("memory", log, w.gauge("memory_up", "0 while a large message waits for memory.")),
	}
	w.deliverer = &delivery.Deliverer{
		Cfg: cfg, Log: log, Tracer: w.Traces, Telemetry: notes, Guard: guard, Limiter: limiter, Records: records, Service: target,
		Waits: waits, Publisher: publisher, Handler: delivery.Plain{}, Outages: delivery.Direct{},
		Memos:     dedup.NewMemos(w.Store, id.MemoBase(cfg.Dedup.Prefix, cfg.Dedup.Consumer)),
		Completer: &delivery.Completer{Cfg: cfg, Log: log, Telemetry: notes, Limiter: limiter, Records: records, Handlers: handlers},
		DeadLetters: &deadletter.Publisher{
			Cfg: cfg, Log: log, Broker: publisher, Telemetry: notes, Waits: waits, Oversized: large, Guard: guard, Keeper: keeper,
			Store: w.Store, StoreGate: w.StoreGate,
			State: flow.NewQuietDependency("dead letters", log, w.gauge("dead_letter_publishing_up", "0 while a dead letter cannot be published.")),
		},
	}
	w.deliverer.DeadLetters.Exchanges, _ = w.Publisher.(deadletter.ExchangePublisher) // Publisher is released without that method
	w.source = &consumer.Source{
		Cfg: cfg, Log: log, Loop: w.loop, Keeper: keeper, Telemetry: notes, Waits: waits, Oversized: large, Observer: large.Attach(keeper.Broker),
		Handlers: handlers, Order: w.unordered(), Intake: consumer.NewIntake(func(a message.Arrival) { w.source.Order.Deliver(a) }, handlers.Start, waits.Add),
		State: flow.NewDependency("consumer", log, w.gauge("session_up", "1 while the queue is being consumed.")),
	}
	if observing {
		w.source.Advisor = &consumer.Advisor{Queue: cfg.Name, Log: log, Learner: advice.NewLearner(cfg.Dedup.IDFrom)}
	}
}

// newKeeper keeps an ordered queue off the shared connections, which another queue's failure can close. That would delete an
// auto-delete queue or count towards a delivery limit, and ORDERING allows neither a stand-in nor a wait queue to prevent it.
func (w wiring) newKeeper() *keepalive.Keeper {
	open := w.Pool.Consumer
	if w.cfg.Ordering.Enabled() {
		open = broker.Unshared
	}
	keeper := keepalive.New(open(w.Cfg, w.cfg.Name), keepalive.Options{
		StandIn: w.Pool.StandIn(w.Cfg, w.cfg.Name), Queue: w.cfg, Vhost: w.Cfg.Vhost(), Log: w.log, Idle: w.loop.Idle, Guard: w.loop.Guard,
	})
	keeper.Declare = broker.SourceArguments(w.Cfg, *w.cfg)
	return keeper
}

func (w wiring) unordered() *consumer.Unordered {
	return &consumer.Unordered{Cfg: w.cfg, Loop: w.loop, Deliverer: w.deliverer}
}

// addOutageWatch does nothing unless the transport can probe.
func (w wiring) addOutageWatch() {
	server, ok := w.transport.(proxyprobe.Server)
	if !ok {
		return
	}
	if w.probeTests == nil {
		w.probeTests = make(wait.Semaphore, 4)
	}

	watch := outage.NewWatch(outage.Options{
		Cfg:   &w.cfg.Forward,
		Probe: proxyprobe.NewProbe(server, &w.cfg.Forward),
		Gate:  w.loop.Service,
		Log:   w.log,
		Tests: w.probeTests,
		Unlisted: w.metrics.Factory.NewCounter(prometheus.CounterOpts{
			Name:        "rabbitonce_unlisted_2xx_total",
			Help:        "2xx answers that confirm nothing: FORWARD_STATUS_DONE lacks the status, or a batch got no list.",
			ConstLabels: prometheus.Labels{"queue": w.cfg.Name},
		}),
	})
	w.deliverer.Outages = watch
	*w.features = append(*w.features, watch)
}

func (w wiring) addOrdering() {
	s := w.source
	s.Order = &ordering.Order{
		Cfg: w.cfg, Source: s, Loop: w.loop, Deliverer: w.deliverer, Handlers: s.Handlers, Telemetry: s.Telemetry, Waits: s.Waits, Keeper: s.Keeper,
		Memory: s.Oversized.Memory, Store: w.Store,
	}
	w.addPauseCause("policy", func() bool { return w.loop.Guard.OrderingRefusal() != nil })
}

func (w wiring) addLongWork() {
	d, b := w.deliverer, w.Pool.Consumer(w.Cfg, broker.WorkQueue(w.cfg.Name).Queue)
	queue := &longwork.WorkQueue{
		Unordered: w.unordered(), Broker: b, Publisher: d.Publisher, Observer: w.source.Oversized.Attach(b), Handlers: w.source.Handlers,
		State: flow.NewDependency("work queue", w.log, w.gauge("work_session_up", "1 while the queue's work queue is being consumed.")),
	}
	w.longWork = longwork.New(longwork.Options{
		Cfg: w.cfg, Log: w.log, Store: w.Store, Service: d.Service, Telemetry: d.Telemetry, Limiter: d.Limiter, Waits: d.Waits, Completer: d.Completer, Queue: queue,
		Source: w.source, Holder: w.Holder,
	}, w.metrics.Factory)
	d.Completer.BeforeClear = w.longWork.LeaveLastWord
	d.Handler, *w.features = w.longWork, append(*w.features, w.longWork)
}

func (w wiring) addBatches() {
	d := w.deliverer
	h := batching.New(batching.Options{
		Cfg: w.cfg, Log: w.log, Service: d.Service, Limiter: d.Limiter, Waits: d.Waits, Outages: d.Outages, Handlers: w.source.Handlers,
	}, w.metrics.Factory)
	d.Handler, *w.features = h, append(*w.features, h)
}

// addResolver chooses what is asked after an unknown outcome, if FORWARD_ON_UNKNOWN asks at all.
func (w wiring) addResolver() error {
	if w.cfg.Forward.OnUnknown != forward.UnknownTable {
		w.deliverer.Resolver = resolve.Lookup{Service: w.deliverer.Service}
		return nil
	}
	t, err := resolve.NewTable(w.cfg, w.Tables, w.log, w.metrics.Factory)
	if err != nil {
		return err
	}
	w.deliverer.Resolver, *w.features, w.loop.Blockers = t, append(*w.features, t), append(w.loop.Blockers, t)
	w.addPauseCause("table", t.Blocks)
	return nil
}

// guardedPublisher refuses to publish to a queue whose policy could lose the message or another.
type guardedPublisher struct {
	Publisher
	guard *policy.Guard
}

// Publish implements Publisher.
func (p guardedPublisher) Publish(ctx context.Context, to broker.Destination, msg broker.Publishing) error {
	size := len(msg.Body) + republish.TableSize(msg.Headers) // newer brokers count both
	return p.guard.Admit(ctx, to.Queue, size, func() error { return p.Publisher.Publish(ctx, to, msg) })
}
