package process

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"rabbitonce/dedup"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/broker/publish"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/flow"
	"rabbitonce/proxy/pipeline"
	"rabbitonce/proxy/status"
	"rabbitonce/proxy/tracing"
)

// Process is the whole program: one per process.
type Process struct {
	Cfg       *config.Config
	Log       *slog.Logger
	Registry  *prometheus.Registry
	started   time.Time
	Store     *dedup.Store
	Holder    dedup.Holder // of all claims of this process
	StoreGate *flow.Gate
	reload    func() (*config.Config, error)
	publisher *publish.Publisher
	traces    *tracing.Tracer
	Queues    []*pipeline.Queue
	preStop   *preStop
	History   *status.History
	depths    *depthCache
	draining  atomic.Bool
	Stopping  chan struct{} // closed when the shutdown begins
	Listening chan string   // the health listener's address, once
	Admitting chan string   // the admin listener's address, once; "" when there is none
}

// New wires a Proxy together. It connects to nothing.
func New(cfg *config.Config, log *slog.Logger) (*Process, error) {
	registry := prometheus.NewRegistry()
	registry.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	m := pipeline.NewMetrics(registry, cfg.Version)
	store, err := config.OpenStore(cfg, dedup.WithRegisterer(registry))
	if err != nil {
		return nil, err
	}
	p := &Process{
		Cfg: cfg, Log: log, Registry: registry, started: time.Now(), Store: store, Holder: dedup.NewHolder(),
		publisher: publish.New(broker.New(cfg)),
		Stopping:  make(chan struct{}), Listening: make(chan string, 1), Admitting: make(chan string, 1), traces: tracing.New(&cfg.Traces, cfg.Version, log),
	}
	p.publisher.Alarm = p.publishingAlarm
	p.StoreGate = flow.NewGate(flow.NewDependency("store", log, m.StoreUp), p.probeStore())
	for _, qc := range cfg.Queues {
		q, err := pipeline.NewQueue(&pipeline.Shared{Cfg: cfg, Log: log, Store: store, Holder: p.Holder, Publisher: p.publisher, Traces: p.traces, StoreGate: p.StoreGate}, qc, m)
		if err != nil {
			return nil, err
		}
		p.Queues = append(p.Queues, q)
	}
	p.preStop = newPreStop(p.Queues)
	var counters []func() status.Counts
	for _, q := range p.Queues {
		counters = append(counters, q.Counts)
	}
	p.History = status.NewHistory(counters)
	p.depths = newDepthCache(broker.New(cfg).QueueDepths, cfg.QueueNames)
	for i, q := range p.Queues {
		m.Forecast(q.Config().Name, func() float64 { return p.History.Forecast(i, q.Config().Dedup.Retention) })
	}
	return p, nil
}

// publishingAlarm shows in every queue that the broker blocks publishers, or that it no longer does.
func (p *Process) publishingAlarm(err error) {
	for _, q := range p.Queues {
		if err != nil {
			q.Dependencies().DeadLetters.Down(err)
		} else {
			q.Dependencies().DeadLetters.Up()
		}
	}
}

// probeStore asks the store whether it takes claims, under a key of this process alone.
func (p *Process) probeStore() func(context.Context) error {
	key := config.ProbeKey(p.Cfg)
	return func(ctx context.Context) error { return p.Store.Probe(ctx, key) }
}

// Addr waits for the health listener and returns its address.
func (p *Process) Addr() string {
	addr := <-p.Listening
	p.Listening <- addr
	return addr
}

// AdminAddr waits for the admin listener and returns its address, "" when there is none.
func (p *Process) AdminAddr() string {
	addr := <-p.Admitting
	p.Admitting <- addr
	return addr
}

// Run is Run, but for the listeners.
func (p *Process) Run(ctx context.Context) {
	for _, n := range p.Cfg.Notes {
		p.Log.Info(n)
	}
	for _, w := range p.Cfg.Warnings {
		p.Log.Warn(w)
	}

	var background sync.WaitGroup
	life, die := context.WithCancel(context.Background())
	defer func() { die(); endedWithin(allOf(&background), lastPatience) }()
	background.Go(func() { _ = p.Store.Run(life) })
	background.Go(func() { p.StoreGate.Run(life) })
	background.Go(func() { p.advise(life) })

	p.traces.Start()
	work, abort := context.WithCancelCause(life)
	hold, drain := context.WithCancelCause(work)
	var queues sync.WaitGroup
	for _, q := range p.Queues {
		background.Go(func() { q.ServiceGate().Run(hold) })
		queues.Go(func() { q.Run(work, hold) })
	}
	background.Go(func() { p.preStop.run(hold) })
	background.Go(func() { p.depths.run(hold) })
	<-ctx.Done()
	p.shutdown(&queues, drain, abort)
}

// shutdown drains: no new deliveries, what is not in a POST goes back, what is in a POST finishes; what still runs
// near the end of SHUTDOWN_GRACE is cut off and recorded as unknown.
func (p *Process) shutdown(queues *sync.WaitGroup, drain, abort context.CancelCauseFunc) {
	p.draining.Store(true)
	close(p.Stopping)
	p.Log.Info("draining", "grace", p.Cfg.ShutdownGrace.String())
	began := time.Now()
	drain(pipeline.ErrDraining)
	ended := allOf(queues)
	reserve := min(pipeline.ShutdownReserve, p.Cfg.ShutdownGrace/3)
	if !endedWithin(ended, p.Cfg.ShutdownGrace-reserve) {
		p.Log.Warn("SHUTDOWN_GRACE is almost over: requests that are still under way are cut off; their outcome is unknown")
		abort(pipeline.ErrGraceOver)
		if !endedWithin(ended, reserve/2) {
			p.Log.Warn("exiting with work unfinished: unacknowledged deliveries go back to their queues")
		}
	}
	abort(pipeline.ErrGraceOver)
	p.closeConnections(reserve / 3)
	p.Log.Info("stopped", "took", time.Since(began).Round(time.Millisecond).String())
}

// closeConnections ends all connections side by side; a peer that does not answer in time is left.
func (p *Process) closeConnections(limit time.Duration) {
	var closing sync.WaitGroup
	closing.Go(p.publisher.Close)
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	closing.Go(func() { p.traces.Close(ctx) })
	for _, q := range p.Queues {
		closing.Go(q.Close)
	}
	endedWithin(allOf(&closing), limit)
}

// lastPatience is how long the process waits, at its very end, for a store that does not answer.
const lastPatience = 200 * time.Millisecond

// allOf is closed when a group has ended.
func allOf(group *sync.WaitGroup) <-chan struct{} {
	ended := make(chan struct{})
	go func() { defer close(ended); group.Wait() }()
	return ended
}

func endedWithin(done <-chan struct{}, d time.Duration) bool {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-done:
		return true
	case <-t.C:
		return false
	}
}

// advise logs what the store's configuration could cost, once it answers.
func (p *Process) advise(ctx context.Context) {
	if p.StoreGate.Wait(ctx) != nil {
		return
	}
	for _, w := range p.Store.Advise(ctx) {
		p.Log.Warn(w)
	}
}
