package pipeline

import (
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/pipeline/internal/failover"
)

// addFailover makes the queue and its work queue leave a broker node that is cut off from its cluster. It does nothing
// if RABBITMQ_URL has only one host.
func (w *wiring) addFailover() {
	if len(w.keeper.Hosts()) < 2 {
		return
	}
	if w.shared.cluster == nil { // the first queue creates it for all queues
		w.shared.cluster = failover.NewCluster(broker.New(w.shared.Cfg))
	}

	w.queue.sourceFailover = &failover.Watch{
		Queue:      w.cfg.Name,
		Broker:     w.keeper.Broker,
		Cluster:    w.shared.cluster,
		Log:        w.log,
		Deliveries: w.queue.source.Progress.Deliveries,
		MustStay:   w.queue.source.MoveCouldBreakOrder,
	}

	if w.queue.longWork == nil {
		return
	}
	workQueue := w.queue.longWork.WorkQueue

	w.queue.workFailover = &failover.Watch{
		Queue:      config.WorkQueueName(w.cfg.Name),
		Broker:     workQueue.Broker,
		Cluster:    w.shared.cluster,
		Log:        w.log,
		Deliveries: workQueue.Progress.Deliveries,
		MustStay:   func() bool { return false }, // a work queue has no order
	}
}
