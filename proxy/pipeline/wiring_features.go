package pipeline

import (
	"context"
	"log/slog"

	"rabbitonce/dedup"
	"rabbitonce/forward"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/flow"
	"rabbitonce/proxy/pipeline/batching"
	"rabbitonce/proxy/pipeline/consumer"
	"rabbitonce/proxy/pipeline/consumer/failover"
	"rabbitonce/proxy/pipeline/delivery"
	"rabbitonce/proxy/pipeline/longwork"
	"rabbitonce/proxy/pipeline/ordering"
	"rabbitonce/proxy/pipeline/resolve"
	"rabbitonce/proxy/pipeline/resolve/search"
	"rabbitonce/proxy/status/advice"
)

// listFeatures lists the parts that have goroutines and a status of their own.
func (w *wiring) listFeatures() []feature {
	features := []feature{w.outages}
	if w.longWork != nil {
		features = append(features, w.longWork)
	}
	if w.batches != nil {
		features = append(features, w.batches)
	}
	if w.table != nil {
		features = append(features, w.table)
	}
	if w.search != nil {
		features = append(features, w.search)
	}
	return features
}

// handler chooses what runs the queue's attempts.
func (w *wiring) handler() delivery.Handler {
	switch {
	case w.batches != nil:
		return w.batches
	case w.longWork != nil:
		return w.longWork
	default:
		return delivery.Plain{}
	}
}

// resolver chooses what is asked after an unknown outcome: the service's table, search or lookup. Under a
// FORWARD_ON_UNKNOWN that asks none, the lookup is never used.
func (w *wiring) resolver() delivery.Resolver {
	if w.table != nil {
		return w.table
	}
	if w.search != nil {
		return resolve.Search{Service: w.service, Resolver: w.search}
	}
	return resolve.Lookup{Service: w.service, ReadsOwnItem: forward.LooksUpOwnItem(&w.cfg.Forward, w.cfg.Dedup.IDFrom.String())}
}

// witnesses returns the queue's search, or nil.
func (w *wiring) witnesses() delivery.Witnesses {
	if w.search == nil {
		return nil
	}
	return w.search
}

// newSearch returns the part that finds work with the service's own search (FORWARD_LOOKUP_TEXT).
func (w *wiring) newSearch() *search.Resolver {
	if !w.cfg.Forward.Searches() {
		return nil
	}

	up := w.gauge("search_up", "0 while the service's search cannot be trusted.")
	return search.NewResolver(search.Options{
		Cfg:      w.cfg,
		Client:   w.client,
		Tables:   w.shared.Tables,
		Pacer:    w.limiter.Pacer,
		Memos:    w.memos(),
		State:    flow.NewQuietDependency("search", slog.New(slog.DiscardHandler), up), // only its notice knows how grave a fault is
		Log:      w.log,
		Warnings: w.warnings,

		IsPaused:   func() bool { return w.pause.IsPaused() },
		InOutage:   func() bool { return !w.outages.Gate().IsOpen() },
		IsDown:     func(ctx context.Context) bool { return w.outages.IsDown(ctx) },
		NoteChange: w.noteChange,
	})
}

func (w *wiring) newTable() (*resolve.Table, error) {
	if w.cfg.Forward.OnUnknown != forward.UnknownTable {
		return nil, nil
	}
	return resolve.NewTable(w.cfg, w.shared.Tables, w.log, w.warnings, w.metrics.factory)
}

// newOrder chooses how the deliveries of source follow each other (ORDERING).
func (w *wiring) newOrder(source *consumer.Source) consumer.Order {
	if !w.cfg.Ordering.Enabled() {
		return w.newUnordered()
	}

	return &ordering.Order{
		Cfg:       w.cfg,
		Source:    source,
		Loop:      w.loop,
		Deliverer: w.deliverer,
		Handlers:  w.handlers,
		Telemetry: w.telemetry,
		Waits:     w.waits,
		Keeper:    w.keeper,
		Memory:    w.memory,
		Store:     w.shared.Store,
	}
}

// newAdvisor returns the part that recommends an ID source (DEDUP_MODE=observe).
func (w *wiring) newAdvisor() *consumer.Advisor {
	if w.cfg.Dedup.Mode != dedup.ModeObserve {
		return nil
	}

	w.log.Info("observe mode: duplicates are sent too, until you set DEDUP_MODE=enforce")
	return &consumer.Advisor{Queue: w.cfg.Name, Log: w.log, Learner: advice.NewLearner(w.cfg.Dedup.IDFrom)}
}

// newLongWork returns the handler that lets the service accept messages as jobs (FORWARD_WORK_MAX).
func (w *wiring) newLongWork() *longwork.Handler {
	if !w.cfg.Forward.LongWork() {
		return nil
	}

	up := w.gauge("work_session_up", "1 while the queue's work queue is being consumed.")
	return longwork.New(longwork.Options{
		Cfg:         w.cfg,
		Log:         w.log,
		Warnings:    w.warnings,
		Store:       w.shared.Store,
		Service:     w.service,
		Telemetry:   w.telemetry,
		Limiter:     w.limiter,
		Refusals:    w.refusals,
		Waits:       w.waits,
		Loop:        w.loop,
		Keeper:      w.keeper,
		Holder:      w.shared.Holder,
		SourceState: w.sourceState,
		WorkState:   flow.NewDependency("work queue", w.log, up),

		CountSuccess: func(key string) { w.deliverer.CountSuccess(key) }, // the deliverer is built later
	}, w.metrics.factory)
}

// newWorkQueue returns the consumer of {queue}.work, where the messages of running jobs wait.
func (w *wiring) newWorkQueue() *longwork.WorkQueue {
	if w.longWork == nil {
		return nil
	}

	connection := w.shared.Pool.Consumer(w.shared.Cfg, broker.WorkQueue(w.cfg.Name).Queue)
	connection.FreeConnections = w.shared.FreeConnections

	return &longwork.WorkQueue{
		Cfg:       w.cfg,
		Loop:      w.loop,
		Order:     w.newUnordered(),
		Broker:    connection,
		Publisher: w.publisher,
		Observer:  w.oversized.Attach(connection),
		Handlers:  w.handlers,
		Jobs:      w.longWork,
	}
}

func (w *wiring) newBatchTransport() *batching.Transport {
	if !w.cfg.Forward.Batches() {
		return nil
	}
	return batching.NewTransport(w.gatedClient(), w.cfg, w.metrics.factory)
}

// newBatches returns the handler that sends several messages in one request (FORWARD_BATCH).
func (w *wiring) newBatches() *batching.Handler {
	if !w.cfg.Forward.Batches() {
		return nil
	}

	return &batching.Handler{Options: batching.Options{
		Cfg:       w.cfg,
		Log:       w.log,
		Service:   w.service,
		Transport: w.batchTransport,
		Limiter:   w.limiter,
		Waits:     w.waits,
		Records:   w.records,
		Outages:   w.outages,
		Handlers:  w.handlers,
	}}
}

// failoverWatch is a failover.Watch or a failover.Balancer.
type failoverWatch interface {
	Start(drainCtx context.Context) (awaitEnd func())
}

// newFailovers returns the parts that make the queue leave a broker node that is cut off from its cluster.
func (w *wiring) newFailovers() []failoverWatch {
	watches := []*failover.Watch{w.sourceWatch()}
	if w.workQueue != nil {
		watches = append(watches, w.workWatch())
	}

	if len(w.keeper.Hosts()) > 1 {
		return w.amongHosts(watches)
	}
	return w.joinBalancer(watches)
}

// amongHosts lets the watches ask the other hosts of RABBITMQ_URL.
func (w *wiring) amongHosts(watches []*failover.Watch) (toStart []failoverWatch) {
	if w.shared.cluster == nil { // the first queue creates it for all queues
		w.shared.cluster = failover.NewCluster(broker.New(w.shared.Cfg))
	}

	for _, watch := range watches {
		watch.Cluster = w.shared.cluster
		toStart = append(toStart, watch)
	}
	return toStart
}

// joinBalancer serves a RABBITMQ_URL with one host. The first queue creates and starts the Balancer for all queues.
func (w *wiring) joinBalancer(watches []*failover.Watch) (toStart []failoverWatch) {
	if w.shared.balancer == nil {
		w.shared.balancer = failover.NewBalancer(broker.New(w.shared.Cfg))
		toStart = append(toStart, w.shared.balancer)
	}

	for _, watch := range watches {
		w.shared.balancer.Add(watch, w.source.MayBeCutOff)
	}
	return toStart
}

func (w *wiring) sourceWatch() *failover.Watch {
	return &failover.Watch{
		Queue:      w.cfg.Name,
		Broker:     w.keeper.Broker,
		Log:        w.log,
		Deliveries: w.source.Progress.Deliveries,
		MustStay:   w.source.MoveCouldBreakOrder,
	}
}

func (w *wiring) workWatch() *failover.Watch {
	return &failover.Watch{
		Queue:      config.WorkQueueName(w.cfg.Name),
		Broker:     w.workQueue.Broker,
		Log:        w.log,
		Deliveries: w.workQueue.Progress.Deliveries,
		MustStay:   func() bool { return false }, // a work queue has no order
	}
}
