package pipeline

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"go.opentelemetry.io/otel/attribute"

	"rabbitonce/dedup"
	"rabbitonce/dedup/advice"
	"rabbitonce/forward"
	"rabbitonce/proxy/backoff"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/broker/publish"
	"rabbitonce/proxy/broker/session"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/flow"
	"rabbitonce/proxy/status"
	"rabbitonce/proxy/tracing"
)

var (
	ErrDraining = errors.New("shutting down")
	errPaused   = broker.NewError(broker.EndServiceDown, errors.New("paused: the service does not answer"))
)

// queue moves the deliveries of one queue. run is its supervisor; everything else is called by run and by the
// handlers that run's sessions start.
type Queue struct {
	cfg       config.Queue
	rules     rules
	Log       *slog.Logger
	Broker    *broker.Broker
	Publisher *publish.Publisher
	store     *dedup.Store
	holder    dedup.Holder // whose claims they are
	Service   *forward.Client
	Metrics   *queueMetrics
	traces    *tracing.Tracer // nil: none

	serviceGate *flow.Gate
	storeGate   *flow.Gate
	consumer    *flow.Dependency // the consumer
	letters     *flow.Dependency // publishing of dead letters
	Parking     *parking

	spanTarget []attribute.KeyValue
	storeDown  dedup.StoreDownPolicy
	waitSteps  []time.Duration
	learner    *advice.Learner // nil unless observing
	advised    *advice.Advice  // the latest in the log; the session's goroutine has it
	late       chan struct{}   // one token a success that waits to be recorded without a claim

	pause     *flow.Pause
	intake    *intake
	crowd     flow.InFlight // goroutines that handle deliveries
	copies    *copies
	Undone    undone
	retryLog  retryLog
	patience  patience // with the store, for results
	room      *room
	lanes     *lanes         // nil when no order is kept
	Throttle  *flow.Throttle // worker slots: messages at once
	requests  chan struct{}  // one token a request under way
	pacer     *flow.Pacer
	conflicts atomic.Int64           // answers 409 in a row
	Hint      atomic.Pointer[string] // what they suggest
	handlers  sync.WaitGroup
	waiting   atomic.Int64 // deliveries held without a slot
	UnderWay  sentRequests
}

// streamPause is how long a queue that was found to be a stream is left alone.
const streamPause = 30 * time.Second

// run opens one session after another until hold ends, standing still while somebody halts the queue, and returns when every
// handler has returned. work ends the POSTs that are under way.
func (q *Queue) Run(work, hold context.Context) {
	defer q.pause.MarkStopped()
	defer q.handlers.Wait()
	defer q.Throttle.Stop()
	var c consumption
	for hold.Err() == nil {
		going, end := q.pause.During(hold)
		q.consume(work, going, &c)
		end()
		if hold.Err() == nil && q.pause.IsPaused() && q.standStill(hold) == nil {
			c = consumption{} // whoever lets it go on wants it tried at once
		}
	}
}

// consumption is what a queue remembers from one session to the next.
type consumption struct {
	pauses backoff.Backoff
	head   undecodable
}

// consume opens one session after another until going ends.
func (q *Queue) consume(work, going context.Context, last *consumption) {
	last.pauses.First, last.pauses.Last = 200*time.Millisecond, 5*time.Second
	for {
		if q.serviceGate.Wait(going) != nil || q.waitForStore(going) != nil {
			return
		}
		handled := false
		c, err := q.Broker.Consume(going, q.cfg.Name, last.head.prefetch(q.cfg.Prefetch))
		if err == nil {
			q.consumer.Up()
			if c.Declared {
				q.Log.Warn("the queue was missing and was declared", "hint", "was it to be there? Then its name in QUEUES is wrong")
			}
			began := time.Now()
			handled, err = q.serve(work, going, c)
			if time.Since(began) > last.pauses.Last {
				last.pauses.Reset()
			}
		}
		if going.Err() != nil {
			return
		}
		q.Metrics.sessionEnds[broker.EndReasonOf(err)].Inc()
		q.consumer.Down(err)
		pause, giveUp := last.head.ended(err, handled)
		switch {
		case giveUp:
			<-going.Done()
			return
		case errors.Is(err, errPaused):
			last.pauses.Reset()
		case errors.Is(err, broker.ErrStream):
			pause = streamPause // a person has to replace the queue
		case !errors.Is(err, broker.ErrUndecodable):
			pause = last.pauses.Next()
		}
		if backoff.Sleep(going, pause) != nil {
			return
		}
	}
}

// standStill returns when nobody halts the queue any more, or with the cause of hold's end. Its last session has ended; what is
// still in a POST may have outlived it.
func (q *Queue) standStill(hold context.Context) error {
	q.Metrics.sessionEnds[broker.EndPausedByOperator].Inc()
	q.consumer.Rest(flow.ErrPaused)
	for q.pause.IsPaused() {
		lifted := q.pause.LiftedSignal()
		select {
		case <-q.crowd.Empty():
			q.pause.MarkDrained()
			q.Log.Info("standing still: nothing of the queue is under way")
		case <-lifted:
		case <-hold.Done():
		}
		select {
		case <-lifted:
		case <-hold.Done():
			return context.Cause(hold)
		}
	}
	return nil
}

// startHandler runs what handles deliveries in a goroutine.
func (q *Queue) startHandler(run func()) {
	q.enterHandler()
	go func() {
		defer q.leaveHandler()
		run()
	}()
}

// enterHandler tells that one more delivery is handled; leaveHandler takes that back.
func (q *Queue) enterHandler() {
	q.crowd.Enter()
	q.handlers.Add(1)
}

func (q *Queue) leaveHandler() {
	q.crowd.Leave()
	q.handlers.Done()
}

// serve runs one session to its end.
func (q *Queue) serve(work, hold context.Context, c *broker.Consumer) (handled bool, err error) {
	s := session.New(c, q.cfg.Prefetch)
	s.Slots = workerSlots(q.cfg.Forward)
	s.Ordered = q.lanes != nil
	hold, end := context.WithCancelCause(hold)
	watched := make(chan struct{})
	go func() { defer close(watched); q.pauseWhenServiceIsGone(hold, end) }()
	err = s.Run(hold, func(hold context.Context, d *broker.Delivery) {
		q.begin(work, hold, s, d)
	})
	if errors.Is(context.Cause(hold), errPaused) {
		err = errPaused
	}
	end(session.ErrEnded)
	<-watched
	return s.Handled, err
}

// pauseWhenServiceIsGone ends hold once the service has been away for RETRY_HOLD, so that unstarted deliveries go
// back and other replicas can have them.
func (q *Queue) pauseWhenServiceIsGone(hold context.Context, end context.CancelCauseFunc) {
	for {
		shut, _ := q.serviceGate.Signals()
		select {
		case <-shut:
		case <-hold.Done():
			return
		}
		_, opened := q.serviceGate.Signals()
		select {
		case <-opened:
			continue
		case <-hold.Done():
			return
		case <-time.After(q.cfg.Retry.Hold):
		}
		end(errPaused)
		return
	}
}

// needsNoStore tells whether the queue goes on while the store is down.
func (q *Queue) needsNoStore() bool {
	return q.storeDown == dedup.StoreDownForward || q.cfg.Dedup.Mode == dedup.ModeObserve
}

func (q *Queue) waitForStore(hold context.Context) error {
	if q.needsNoStore() {
		return q.storeGate.WaitAsked(hold) // a store that was not asked yet is not down
	}
	return q.storeGate.Wait(hold)
}

func (q *Queue) held(n int64) {
	if q.waiting.Add(n) == 0 {
		q.Parking.idle()
	}
}

// shared is what all queues of a process have in common.
type Shared struct {
	Cfg       *config.Config
	Log       *slog.Logger
	Store     *dedup.Store
	Holder    dedup.Holder
	Publisher *publish.Publisher
	Traces    *tracing.Tracer
	StoreGate *flow.Gate
}

func NewQueue(p *Shared, cfg config.Queue, m *metrics) (*Queue, error) {
	service, err := forward.New(cfg.Forward, cfg.Name)
	if err != nil {
		return nil, fmt.Errorf("open service of queue %s: %w", cfg.Name, err)
	}
	log := p.Log.With("queue", cfg.Name)
	q := &Queue{
		cfg: cfg, Log: log, Broker: broker.New(p.Cfg), Publisher: p.Publisher, store: p.Store, holder: p.Holder, Service: service,
		rules:       rules{retry: cfg.Retry, onUnknown: cfg.Forward.OnUnknown, unknownMax: cfg.Forward.UnknownMax},
		Metrics:     m.queue(cfg.Name),
		traces:      p.Traces,
		spanTarget:  tracing.SpanTarget(cfg.Forward.URL, service.Target()),
		serviceGate: flow.NewGate(flow.NewDependency("service", log.With("url", service.Target()), m.serviceUp.WithLabelValues(cfg.Name)), probeService(service)),
		storeGate:   p.StoreGate,
		consumer:    flow.NewDependency("consumer", log, m.sessionUp.WithLabelValues(cfg.Name)),
		letters:     flow.NewQuietDependency("dead letters", log, m.lettersUp.WithLabelValues(cfg.Name)),
		Parking:     newParking(flow.NewQuietDependency("wait queues", log, m.parkingUp.WithLabelValues(cfg.Name))),
		storeDown:   p.Cfg.Dedup.OnStoreDown,
		waitSteps:   config.WaitSteps(cfg.Retry.Backoff, cfg.Retry.Hold),
		late:        make(chan struct{}, lateSuccesses),
		copies:      newCopies(),
		room:        newRoom(cfg.Prefetch),
		pause:       flow.NewPause(),
		Throttle:    flow.NewThrottle(workerSlots(cfg.Forward), cfg.BrakeAfter),
		requests:    make(chan struct{}, cfg.Forward.Concurrency),
		pacer:       flow.NewPacer(cfg.Forward.Rate),
	}
	q.intake = newIntake(q.handle, q.startHandler, q.held)
	q.serviceGate.Ready = q.Throttle.Restart
	q.serviceGate.Patience = flow.ProbeTimeout + forward.LookupTimeout
	q.Broker.Declare = broker.SourceArguments(p.Cfg, cfg)
	if cfg.Ordering.Enabled() {
		q.lanes = newLanes()
	}
	if cfg.Dedup.Mode == dedup.ModeObserve {
		q.learner = advice.NewLearner(cfg.Dedup.IDFrom)
	}
	m.counts(cfg.Name, q.UnderWay.count, q.waiting.Load)
	m.unclaimable(cfg.Name, func() float64 {
		_, foreign := q.Undone.due(time.Now())
		return float64(foreign)
	})
	m.paused(cfg.Name, "service", func() bool { return !q.serviceGate.IsOpen() })
	m.paused(cfg.Name, "store", func() bool { return !q.needsNoStore() && !q.storeGate.IsOpen() })
	m.paused(cfg.Name, "brake", func() bool { return q.brakeStatus() != nil })
	m.paused(cfg.Name, "broker", func() bool { return !q.consumer.Status().Up && !q.pause.IsPaused() })
	for _, r := range status.PauseReasons() {
		m.paused(cfg.Name, r.String(), func() bool { return q.pause.Has(r) })
	}
	return q, nil
}
