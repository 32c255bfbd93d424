package process

import (
	"context"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"golang.org/x/sync/semaphore"

	"rabbitonce/dedup"
	"rabbitonce/dedup/claimtable"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/broker/binding"
	"rabbitonce/proxy/broker/counting"
	"rabbitonce/proxy/broker/policy"
	"rabbitonce/proxy/broker/publish"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/flow"
	"rabbitonce/proxy/outbound"
	"rabbitonce/proxy/outbound/reply"
	"rabbitonce/proxy/output/warning"
	"rabbitonce/proxy/pipeline"
	"rabbitonce/proxy/pipeline/resolve/table"
	"rabbitonce/proxy/pipeline/telemetry/tracing"
	"rabbitonce/proxy/process/sidecar"
	"rabbitonce/proxy/status"
	"rabbitonce/proxy/status/backlog"
	"rabbitonce/proxy/status/symptom"
)

// Process is one running replica. Package admin adds its HTTP listeners.
type Process struct {
	Cfg       *config.Config
	Log       *slog.Logger
	Warnings  *warning.Board
	Registry  *prometheus.Registry
	Store     *dedup.Store
	StoreGate *flow.Gate
	Holder    dedup.Holder // of all claims of this process
	Queues    []*pipeline.Queue
	History   *status.History
	Refusals  *sidecar.Refusals   // nil without long work
	Outbound  *outbound.Publisher // nil without PUBLISH_TO; it runs as long as the listener on SIDECAR_ADDR
	// PublishMemory counts the bytes of the bodies that Outbound is given.
	PublishMemory *semaphore.Weighted

	started     time.Time
	components  []component
	preStop     *preStop
	cleaning    *cleaningWatch
	counter     *counting.Counter
	notices     *noticeWatch
	sampler     *sampler
	deadLetters *deadLetterWatch
	replies     *reply.Sender // nil if no queue has REPLY_TO
	draining    atomic.Bool
	brokerAlarm atomic.Pointer[string] // nil unless the broker blocks publishers

	storeRisks atomic.Pointer[[]claimtable.Warning] // see examineStore; may be nil
}

// New builds a Process. It does not connect to anything.
func New(cfg *config.Config, log *slog.Logger) (*Process, error) {
	holder := cfg.Holder()
	cfg = new(*cfg) // the caller may build another process of the same settings
	cfg.Replica = holder.String()

	registry := prometheus.NewRegistry()
	registry.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	metrics := pipeline.NewMetrics(registry, cfg.Version)

	fitBatchesInMemory(cfg, log)

	warnings := warning.NewBoard(log)
	cleaning := newCleaningWatch(warnings)
	store, err := config.OpenStore(cfg, dedup.WithRegisterer(registry), dedup.WithCleaningReport(cleaning.record))
	if err != nil {
		return nil, err
	}

	p := &Process{
		Cfg:      cfg,
		Log:      log,
		Warnings: warnings,
		Registry: registry,
		Store:    store,
		Holder:   holder,
		started:  time.Now(),
		cleaning: cleaning,
		counter:  counting.New(cfg),
	}
	if cfg.PublishesOnly() {
		registry.Unregister(metrics.StoreUp)
	}
	if cfg.Publish.Enabled() {
		p.Outbound = outbound.New(cfg, registry, log)
		p.PublishMemory = semaphore.NewWeighted(cfg.Publish.BodyMemory())
	}
	p.StoreGate = p.newStoreGate(metrics.StoreUp)
	p.notices = newNoticeWatch(p)

	publisherBroker := broker.New(cfg)
	publisher := publish.New(publisherBroker)
	publisher.Alarm = p.reportBrokerAlarm
	publisher.Log = log

	shared := p.newShared(publisher)
	shared.Pool.MakeRoomFor(publisherBroker, log)

	spare := p.addSpareConnections(shared)
	shared.FreeConnections = spare.free
	publisherBroker.FreeConnections = spare.free
	if p.Outbound != nil {
		p.Outbound.SetFreeConnections(spare.free)
	}

	p.deadLetters = newDeadLetterWatch(p.counter.Count)
	p.deadLetters.isDown = func(ctx context.Context, queue string) bool { return policy.ReadOutage(ctx, cfg, queue) != "" }
	p.deadLetters.shouldShow = p.shouldShowConsumer
	if err := p.addQueues(shared, metrics); err != nil {
		return nil, err
	}

	p.preStop = &preStop{queues: p.Queues}
	p.History = newHistory(p.Queues)
	p.sampler = &sampler{
		count:       p.counter.Count,
		queues:      cfg.QueueNames,
		deadLetters: p.deadLetters,
		symptoms:    shared.Symptoms,
		backlogs:    shared.Backlogs,
		requests:    make(chan chan struct{}),
	}
	p.components = p.listComponents(shared, publisher)
	return p, nil
}

// newStoreGate returns the gate that holds work back while the store is down.
func (p *Process) newStoreGate(storeUp prometheus.Gauge) *flow.Gate {
	store := p.Store
	probeKey := config.ProbeKey(p.Cfg)
	prefixes := config.KeyPrefixes(p.Cfg.Queues)

	probe := func(ctx context.Context) error {
		err := store.Probe(ctx, probeKey)

		// Duplicates may be waiting, so what Redis has lost is written again before the gate opens.
		endsOutage := err == nil && !p.StoreGate.IsOpen()
		if endsOutage && p.Cfg.Dedup.Store == dedup.StoreRedis {
			_, _ = store.Mark(ctx, prefixes...) //nolint:errcheck // lossWatch repeats it at once, and reports a failure
		}
		return err
	}

	gate := flow.NewGate(flow.NewDependency("store", p.Log, storeUp), probe)
	gate.Timeout = dedup.CallTimeout // a probe takes several round trips, and the store limits each of them
	return gate
}

// newShared builds the parts that all queues have in common.
func (p *Process) newShared(publisher *publish.Publisher) *pipeline.Shared {
	return &pipeline.Shared{
		Cfg:       p.Cfg,
		Log:       p.Log,
		Store:     p.Store,
		Holder:    p.Holder,
		StoreGate: p.StoreGate,
		Memory:    bodyMemory(p.Cfg),
		Publisher: publisher,
		Traces:    tracing.New(&p.Cfg.Traces, p.Cfg.Version, p.Log),
		Symptoms:  new(symptom.Monitor),
		Backlogs:  new(backlog.Monitor),
		Tables:    table.NewPool(),
		Policies:  policy.NewReader(p.Cfg, p.counter.Depths, p.Log, p.Warnings, p.Registry),

		NoteChange: p.notices.noteChange,
	}
}

// addSpareConnections builds the connections of bindings and replies, if a queue needs them. Those for counting and
// bindings give way first, and also to replies. Bindings can use the connections of their queues.
func (p *Process) addSpareConnections(shared *pipeline.Shared) *spareConnections {
	spare := new(spareConnections)
	spare.add(p.counter.GiveWay)
	freeForReplies := p.counter.GiveWay

	shared.Bindings = binding.NewConnection(p.Cfg)
	if shared.Bindings != nil {
		freeForReplies = func() bool { return p.counter.GiveWay() || shared.Bindings.GiveWay() }
		spare.add(shared.Bindings.GiveWay)
	}

	p.replies = reply.NewSender(p.Cfg, freeForReplies, p.Registry, p.Log)
	if p.replies != nil {
		shared.Replies = p.replies
		spare.add(p.replies.GiveWay)
	}
	return spare
}

// addQueues builds the pipeline of each configured queue, and registers the metrics that the process keeps for it.
func (p *Process) addQueues(shared *pipeline.Shared, metrics *pipeline.Metrics) error {
	for i := range p.Cfg.Queues {
		settings := &p.Cfg.Queues[i]
		queue, err := pipeline.NewQueue(shared, settings, metrics)
		if err != nil {
			return err
		}
		p.Queues = append(p.Queues, queue)

		if settings.Forward.LongWork() && p.Refusals == nil { // all queues with long work share one Refusals
			p.Refusals = sidecar.NewRefusals(p.Registry, p.Log)
		}
		if settings.DeadLetterQueue != "" {
			published := func() uint64 { return queue.Counts()[status.TallyDeadLetters] }
			p.deadLetters.add(settings.Name, settings.DeadLetterQueue, published)
			p.Registry.MustRegister(p.deadLetters.newGauge(settings.Name, settings.DeadLetterQueue))
		}

		metrics.Forecast(settings.Name, func() float64 { return p.History.Forecast(i, settings.Dedup.Retention) })
	}
	return nil
}

// newHistory returns a history that samples the counts of the queues.
func newHistory(queues []*pipeline.Queue) *status.History {
	var counters []func() status.Counts
	for _, queue := range queues {
		counters = append(counters, queue.Counts)
	}
	return status.NewHistory(counters)
}

// reportBrokerAlarm shows in every queue's status that no dead letter can be published, because the broker blocks
// publishers during a memory or disk alarm. A nil err means that the alarm is over.
func (p *Process) reportBrokerAlarm(err error) {
	if err != nil {
		p.brokerAlarm.Store(new(err.Error()))
	} else {
		p.brokerAlarm.Store(nil)
	}

	for _, queue := range p.Queues {
		if err != nil {
			queue.Dependencies().DeadLetters.Down(err)
		} else {
			queue.Dependencies().DeadLetters.Up()
		}
	}
}

// Run consumes the queues until ctx ends, then shuts down. It waits for a broker, store or service that is unavailable.
func (p *Process) Run(ctx context.Context) {
	for _, note := range slices.Concat(p.Cfg.Notes, p.Cfg.RepeatNotes) {
		p.Log.Info(note)
	}
	for _, text := range p.Cfg.Warnings {
		p.Warnings.Warn(text)
	}

	running := p.start()
	<-ctx.Done()
	p.shutdown(running)
}
