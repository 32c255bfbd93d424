package pipeline

import (
	"fmt"
	"log/slog"

	"rabbitonce/dedup"
	"rabbitonce/forward"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/broker/binding"
	"rabbitonce/proxy/broker/bodies"
	"rabbitonce/proxy/broker/keepalive"
	"rabbitonce/proxy/broker/policy"
	"rabbitonce/proxy/broker/publish"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/flow"
	"rabbitonce/proxy/flow/pace"
	"rabbitonce/proxy/flow/refusal"
	"rabbitonce/proxy/output/warning"
	"rabbitonce/proxy/pipeline/batching"
	"rabbitonce/proxy/pipeline/consumer"
	"rabbitonce/proxy/pipeline/consumer/failover"
	"rabbitonce/proxy/pipeline/consumer/lostconsumer"
	"rabbitonce/proxy/pipeline/delivery"
	"rabbitonce/proxy/pipeline/longwork"
	"rabbitonce/proxy/pipeline/outage"
	"rabbitonce/proxy/pipeline/oversized"
	"rabbitonce/proxy/pipeline/replicas"
	"rabbitonce/proxy/pipeline/rescue"
	"rabbitonce/proxy/pipeline/resolve"
	"rabbitonce/proxy/pipeline/resolve/search"
	"rabbitonce/proxy/pipeline/resolve/table"
	"rabbitonce/proxy/pipeline/retry"
	"rabbitonce/proxy/pipeline/service"
	"rabbitonce/proxy/pipeline/telemetry"
	"rabbitonce/proxy/pipeline/telemetry/tracing"
	"rabbitonce/proxy/status/backlog"
	"rabbitonce/proxy/status/drops"
	"rabbitonce/proxy/status/hint"
	"rabbitonce/proxy/status/symptom"
	"rabbitonce/proxy/wait"
)

// Shared is what all queues of a process have in common.
type Shared struct {
	Cfg       *config.Config
	Log       *slog.Logger
	Store     *dedup.Store
	Holder    dedup.Holder
	Publisher *publish.Publisher
	Traces    *tracing.Tracer // nil without tracing
	StoreGate *flow.Gate
	Memory    *bodies.Memory // nil if memory is not limited
	Tables    *table.Pool
	Pool      broker.Pool
	Policies  *policy.Reader // nil if policies are not checked
	Symptoms  *symptom.Monitor
	Backlogs  *backlog.Monitor

	Replies         delivery.Replies    // nil if no queue has REPLY_TO
	Bindings        *binding.Connection // nil if no queue has RABBITMQ_BIND
	FreeConnections func() bool         // see broker.Broker

	// NoteChange is told that a queue may have a new notice which can end within seconds.
	NoteChange func(queue string)

	probeTests wait.Semaphore     // see outage.Options
	cluster    *failover.Cluster  // nil if RABBITMQ_URL has one host
	balancer   *failover.Balancer // nil if it has several

	loads map[string]hint.Load // by the address of a service; complete once all queues are built
}

func (s *Shared) addLoad(address string, concurrency int) {
	if s.loads == nil {
		s.loads = map[string]hint.Load{}
	}
	s.loads[address] = s.loads[address].With(concurrency)
}

// NewQueue builds a queue with the features that its settings call for, and registers its metrics. It opens no
// connection. cfg must not change afterwards.
func NewQueue(shared *Shared, cfg *config.Queue, m *Metrics) (*Queue, error) {
	log := shared.Log.With("queue", cfg.Name)
	w := &wiring{shared: shared, cfg: cfg, log: log, warnings: warning.NewBoard(log), metrics: m}

	if err := w.build(); err != nil {
		return nil, err
	}
	w.addMetrics()

	return &Queue{w}, nil
}

// wiring holds the parts of one Queue. wiring_core.go has the constructors of the parts that every queue has, and
// wiring_features.go those of the features, which return nil if the feature is off.
type wiring struct {
	shared   *Shared
	cfg      *config.Queue
	log      *slog.Logger
	warnings *warning.Board
	metrics  *Metrics

	requests  wait.Semaphore
	pacer     *pace.Pacer
	client    *forward.Client
	table     *resolve.Table
	search    *search.Resolver
	guard     *policy.Guard
	publisher retry.Publisher
	memory    *bodies.Memory
	handlers  *delivery.Handlers

	pause      *flow.Pause
	member     *replicas.Member
	outages    *outage.Watch
	waits      *retry.Waits
	limiter    *flow.Limiter
	refusals   *refusal.Budget
	keptCopies *rescue.Budget
	loop       *consumer.Loop

	sourceState  *flow.Dependency
	keeper       *keepalive.Keeper
	bindings     *bindings
	oversized    *oversized.Tracker
	lostConsumer *lostconsumer.Tracker

	symptoms       *symptom.Queue
	drops          *drops.Watch
	backlog        *backlog.Watch
	telemetry      *telemetry.Telemetry
	records        *delivery.Records
	batchTransport *batching.Transport
	service        *service.Service
	batches        *batching.Handler
	longWork       *longwork.Handler
	deliverer      *delivery.Deliverer

	source    *consumer.Source
	workQueue *longwork.WorkQueue
	failovers []failoverWatch

	features []feature
}

// build constructs each part from those above it. A part is complete when it is constructed.
func (w *wiring) build() (err error) {
	w.requests = make(wait.Semaphore, w.cfg.Forward.Concurrency)
	w.pacer = pace.New(w.cfg.Forward.Rate, w.requests)

	w.client, err = w.newClient()
	if err != nil {
		return fmt.Errorf("open service of queue %s: %w", w.cfg.Name, err)
	}
	w.table, err = w.newTable()
	if err != nil {
		return fmt.Errorf("open table of queue %s: %w", w.cfg.Name, err)
	}

	w.guard = w.shared.Policies.Guard(w.cfg, w.shared.Cfg.Vhost(), w.log)
	w.guard.CloseGapsWith(gapCloser{w}.run)
	w.publisher = guardedPublisher{Publisher: w.shared.Publisher, guard: w.guard}
	w.memory = w.bodyMemory()
	w.handlers = new(delivery.Handlers)

	// When work may start.
	w.pause = flow.NewPause()
	w.outages = w.newOutageWatch()
	w.waits = w.newWaits()
	w.limiter = w.newLimiter()
	w.search = w.newSearch()
	w.refusals = refusal.NewBudget()
	w.member = w.newMember()
	w.keptCopies = rescue.NewBudget(w.memory, len(w.shared.Cfg.Queues), w.log)
	w.loop = w.newLoop()

	// The queue in the broker.
	w.sourceState = flow.NewDependency("consumer", w.log, w.gauge("session_up", "1 while the queue is being consumed."))
	w.keeper = w.newKeeper()
	w.bindings = w.newBindings()
	w.oversized = w.newOversizedTracker()
	w.lostConsumer = w.newLostConsumerTracker()

	// What happens to a delivery.
	w.symptoms = w.newSymptoms()
	w.telemetry = telemetry.New(w.cfg, w.log, w.warnings, w.metrics.vectors, w.symptoms, w.limiter.NextAttempt)
	w.records = w.newRecords()
	w.batchTransport = w.newBatchTransport()
	w.service = w.newService()
	w.batches = w.newBatches()
	w.longWork = w.newLongWork()
	w.deliverer = w.newDeliverer()

	// Where deliveries come from.
	w.drops = w.newDropWatch()
	w.backlog = w.newBacklogWatch()
	w.source = w.newSource()
	w.workQueue = w.newWorkQueue()
	w.failovers = w.newFailovers()

	w.shared.addLoad(w.client.Address(), w.cfg.Forward.Concurrency)
	w.features = w.listFeatures()
	return nil
}
