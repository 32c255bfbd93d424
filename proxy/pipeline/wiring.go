package pipeline

import (
	"fmt"
	"log/slog"

	"github.com/prometheus/client_golang/prometheus"

	"rabbitonce/dedup"
	"rabbitonce/forward"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/broker/keepalive"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/flow"
	"rabbitonce/proxy/internal/policy"
	"rabbitonce/proxy/internal/proxyprobe"
	"rabbitonce/proxy/internal/wait"
	"rabbitonce/proxy/pipeline/internal/batching"
	"rabbitonce/proxy/pipeline/internal/delivery"
	"rabbitonce/proxy/pipeline/internal/failover"
	"rabbitonce/proxy/pipeline/internal/longwork"
	"rabbitonce/proxy/pipeline/internal/ordering"
	"rabbitonce/proxy/pipeline/internal/outage"
	"rabbitonce/proxy/pipeline/internal/oversized"
	"rabbitonce/proxy/pipeline/internal/resolve"
	"rabbitonce/proxy/pipeline/internal/retry"
	"rabbitonce/proxy/pipeline/internal/service"
	"rabbitonce/proxy/pipeline/internal/telemetry"
	"rabbitonce/proxy/table"
	"rabbitonce/proxy/tracing"
)

// maxConcurrentProbeTests is how many queues of a process may test their outage probes at once.
const maxConcurrentProbeTests = 4

// Shared is what all queues of a process have in common.
type Shared struct {
	Cfg       *config.Config
	Log       *slog.Logger
	Store     *dedup.Store
	Holder    dedup.Holder
	Publisher Publisher
	Traces    *tracing.Tracer // nil without tracing
	StoreGate *flow.Gate
	Memory    *broker.Memory // nil if memory is not limited
	Tables    *table.Pool
	Pool      broker.Pool
	Policies  *policy.Reader // nil if policies are not checked

	probeTests wait.Semaphore    // see outage.Options
	cluster    *failover.Cluster // nil if RABBITMQ_URL has one host
}

// NewQueue builds a queue with the features that its settings call for, and registers its metrics. It opens no
// connection.
func NewQueue(shared *Shared, cfg config.Queue, m *Metrics) (*Queue, error) {
	log := shared.Log.With("queue", cfg.Name)
	transport, err := openTransport(&cfg, log)
	if err != nil {
		return nil, fmt.Errorf("open service of queue %s: %w", cfg.Name, err)
	}

	queue := &Queue{
		cfg:       &cfg,
		log:       log,
		transport: transport,
		features:  new([]feature),
	}

	w := &wiring{
		queue:   queue,
		shared:  shared,
		cfg:     &cfg,
		log:     log,
		metrics: m.registry,
	}

	w.addCore()
	w.addSlowStoreWatch()
	w.addOutageWatch()

	if cfg.Ordering.Enabled() {
		w.addOrdering()
	}
	w.addMember()

	if cfg.Forward.LongWork() {
		w.addLongWork()
	}
	if cfg.Forward.Batches() {
		w.addBatches()
	}
	if err := w.addResolver(); err != nil {
		return nil, fmt.Errorf("open table of queue %s: %w", cfg.Name, err)
	}

	w.addFailover()
	w.addMetrics()
	return queue, nil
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

// wiring builds one Queue. wiring_core.go builds the parts that every queue has, and this file adds the features.
type wiring struct {
	queue   *Queue
	shared  *Shared
	cfg     *config.Queue
	log     *slog.Logger
	metrics *telemetry.Registry

	// The parts that several other parts need, set by addCore:
	guard     *policy.Guard
	handlers  *delivery.Handlers
	publisher Publisher
	memory    *broker.Memory
	telemetry *telemetry.Telemetry
	records   *delivery.Records
	service   *service.Service
	waits     *retry.Waits
	limiter   *flow.Limiter
	keeper    *keepalive.Keeper
	oversized *oversized.Tracker
}

// addFeature makes the queue run a feature and show its status.
func (w *wiring) addFeature(f feature) {
	*w.queue.features = append(*w.queue.features, f)
}

// addOutageWatch makes the queue notice outages behind a proxy. It does nothing if the transport cannot probe.
func (w *wiring) addOutageWatch() {
	server, canProbe := w.queue.transport.(proxyprobe.Server)
	if !canProbe {
		return
	}
	if w.shared.probeTests == nil { // the first queue creates the semaphore for all queues
		w.shared.probeTests = make(wait.Semaphore, maxConcurrentProbeTests)
	}

	unlisted := w.metrics.Factory.NewCounter(prometheus.CounterOpts{
		Name:        "rabbitonce_unlisted_2xx_total",
		Help:        "2xx answers that confirm nothing: FORWARD_STATUS_DONE lacks the status, or a batch got no list.",
		ConstLabels: prometheus.Labels{"queue": w.cfg.Name},
	})

	gate := w.service.Gate
	watch := outage.NewWatch(outage.Options{
		Cfg:          &w.cfg.Forward,
		Probe:        proxyprobe.NewProbe(server, &w.cfg.Forward),
		Gate:         gate,
		Log:          w.log,
		CheckAddress: gate.Probe,
		Tests:        w.shared.probeTests,
		Unlisted:     unlisted,
	})

	// The watch wraps the gate's probe, and adds a request of its own.
	gate.Probe = watch.ProbeGate
	gate.Timeout += proxyprobe.Timeout

	w.queue.deliverer.Outages = watch
	w.addFeature(watch)
}

// addOrdering makes the queue process the messages of each key in order (ORDERING).
func (w *wiring) addOrdering() {
	w.queue.source.Order = &ordering.Order{
		Cfg:       w.cfg,
		Source:    w.queue.source,
		Loop:      w.queue.loop,
		Deliverer: w.queue.deliverer,
		Handlers:  w.handlers,
		Telemetry: w.telemetry,
		Waits:     w.waits,
		Keeper:    w.keeper,
		Memory:    w.memory,
		Store:     w.shared.Store,
	}

	w.addPauseCause("policy", func() bool { return w.guard.OrderingRefusal() != nil })
}

// addLongWork lets the service accept messages as jobs (FORWARD_WORK_MAX).
func (w *wiring) addLongWork() {
	deliverer := w.queue.deliverer
	handler := longwork.New(longwork.Options{
		Cfg:       w.cfg,
		Log:       w.log,
		Store:     w.shared.Store,
		Service:   w.service,
		Telemetry: w.telemetry,
		Limiter:   w.limiter,
		Waits:     w.waits,
		Completer: deliverer.Completer,
		WorkQueue: w.newWorkQueue(),
		Source:    w.queue.source,
		Holder:    w.shared.Holder,
	}, w.metrics.Factory)

	deliverer.Handler = handler
	deliverer.Completer.BeforeClear = handler.WriteTombstone
	w.queue.longWork = handler
	w.addFeature(handler)
}

// newWorkQueue returns the consumer of {queue}.work, where the messages of running jobs wait.
func (w *wiring) newWorkQueue() *longwork.WorkQueue {
	connection := w.shared.Pool.Consumer(w.shared.Cfg, broker.WorkQueue(w.cfg.Name).Queue)
	observer := w.oversized.Attach(connection)
	up := w.gauge("work_session_up", "1 while the queue's work queue is being consumed.")

	return &longwork.WorkQueue{
		Cfg:       w.cfg,
		Loop:      w.queue.loop,
		Order:     w.newUnordered(),
		Broker:    connection,
		Publisher: w.publisher,
		Observer:  observer,
		Handlers:  w.handlers,
		State:     flow.NewDependency("work queue", w.log, up),
	}
}

// addBatches makes the queue send several messages in one request (FORWARD_BATCH).
func (w *wiring) addBatches() {
	options := batching.Options{
		Cfg:      w.cfg,
		Log:      w.log,
		Service:  w.service,
		Limiter:  w.limiter,
		Waits:    w.waits,
		Records:  w.records,
		Outages:  w.queue.deliverer.Outages,
		Handlers: w.handlers,
	}
	handler := batching.New(options, w.service.Transport, w.metrics.Factory)

	w.service.Transport = handler.Transport()
	w.queue.deliverer.Handler = handler
	w.addFeature(handler)
}

// addResolver chooses what is asked after an unknown outcome: the service's table or its lookup. Under a
// FORWARD_ON_UNKNOWN that asks neither, the lookup is set but never used.
func (w *wiring) addResolver() error {
	if w.cfg.Forward.OnUnknown != forward.UnknownTable {
		w.queue.deliverer.Resolver = resolve.Lookup{Service: w.service}
		return nil
	}

	tableResolver, err := resolve.NewTable(w.cfg, w.shared.Tables, w.log, w.metrics.Factory)
	if err != nil {
		return err
	}
	w.queue.deliverer.Resolver = tableResolver
	w.addFeature(tableResolver)

	// The queue waits until the table has passed its first examination.
	w.queue.loop.Blockers = append(w.queue.loop.Blockers, tableResolver)
	w.addPauseCause("table", tableResolver.Blocks)
	return nil
}
