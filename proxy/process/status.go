package process

import (
	"fmt"
	"maps"
	"slices"
	"sync"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/flow"
	"rabbitonce/proxy/status"
)

// Status returns the content of /status. It is safe for concurrent use.
func (p *Process) Status() status.Status {
	s := p.statusWithoutQueues()
	for i := range p.Queues {
		p.reportQueue(&s, i)
	}

	switch {
	case p.draining.Load():
		s.State = status.StateDraining
	case allPaused(s.Queues):
		s.State = status.StatePaused
	case len(s.Missing) > 0:
		s.State = status.StateWaiting
	case p.Cfg.PublishesOnly():
		s.State = status.StatePublishing
	default:
		s.State = status.StateConsuming
	}
	return s
}

// statusWithoutQueues returns what the components report. It lacks the state too, which depends on the queues.
func (p *Process) statusWithoutQueues() status.Status {
	s := status.Status{
		Warnings: p.Warnings.List(),
		Version:  p.Cfg.Version,
		EnvFile:  p.Cfg.EnvFile,
		Replica:  p.Holder.String(),
		Started:  p.started.UTC(),
		Queues:   []status.Queue{}, // not nil, which would be null in JSON
	}
	if alarm := p.brokerAlarm.Load(); alarm != nil {
		s.BrokerAlarm = *alarm
	}

	for _, component := range p.components {
		if component.report != nil {
			component.report(&s)
		}
	}
	return s
}

// allPaused reports whether there are queues, and all of them are paused.
func allPaused(queues []status.Queue) bool {
	for _, queue := range queues {
		if len(queue.Paused) == 0 {
			return false
		}
	}
	return len(queues) > 0
}

// reportIfDown lists a dependency as missing if it is down.
func reportIfDown(s *status.Status, name string, dependency status.Dependency) {
	if !dependency.Up {
		s.Missing = append(s.Missing, name+": "+dependency.Problem)
	}
}

func (p *Process) reportStore(s *status.Status) {
	s.Store = p.StoreGate.Dependency.Status()
	s.StoreKind = p.Cfg.Dedup.Store
	reportIfDown(s, "store", s.Store)
}

func (p *Process) reportPublishing(s *status.Status) {
	s.Publishing = p.Outbound.Status()
	reportIfDown(s, "publishing", status.Dependency{Up: !s.Publishing.Down(), Problem: s.Publishing.Problem})
}

// reportQueue adds the status of p.Queues[index] to s, and lists what keeps that queue from working.
func (p *Process) reportQueue(s *status.Status, index int) {
	queue := p.queueStatus(index)
	queue.Rates = p.History.Recent(index).RatesByName()
	if queue.Consumer.Why != broker.ErrQueueUnreachable.Why() { // a queue that is down counts 0
		queue.Depth = p.sampler.depth(queue.Name)
	}
	s.Queues = append(s.Queues, queue)

	reportConsumers(s, &queue, p.Queues[index].Pauses())
	reportDependencies(s, &queue)

	if brake := queue.Brake; brake != nil {
		s.Missing = append(s.Missing, fmt.Sprintf("queue %s: %d messages failed in a row, the last %s: %s",
			queue.Name, brake.InARow, brake.Last, brake.Hint))
	}
}

// queueStatus returns the status of p.Queues[index] without its rates and depth, which no condition reads.
func (p *Process) queueStatus(index int) status.Queue {
	queue := p.Queues[index].Status()
	p.deadLetters.report(&queue)
	return queue
}

// reportConsumers lists the consumers of a queue that are down. For a paused queue it lists the pause instead, and
// whether the queue has been deleted.
func reportConsumers(s *status.Status, queue *status.Queue, pause *flow.Pause) {
	if len(queue.Paused) > 0 {
		s.Missing = append(s.Missing, "consumer of queue "+queue.Name+": "+status.PausedText(queue.Name, pause.Reasons()))
		if queue.Consumer.Why == broker.EndQueueMissing.String() {
			reportIfDown(s, "queue "+queue.Name, queue.Consumer)
		}
		return
	}

	reportIfDown(s, "consumer of queue "+queue.Name, queue.Consumer)
	if queue.Jobs != nil {
		reportIfDown(s, "work queue of queue "+queue.Name, queue.Jobs.Consumer)
	}
}

// reportDependencies lists what holds a queue, and then the dependencies that delay only some of its messages.
func reportDependencies(s *status.Status, queue *status.Queue) {
	for _, name := range slices.Sorted(maps.Keys(queue.HeldBy)) {
		if name != "store" { // reportStore lists it once for all queues
			s.Missing = append(s.Missing, name+" of queue "+queue.Name+": "+queue.HeldBy[name])
		}
	}

	if queue.Table != nil && queue.Table.Examined {
		reportIfDown(s, "table of queue "+queue.Name, queue.Table.Database)
	}

	if queue.Search != nil && queue.Service.Up {
		reportIfDown(s, "search of queue "+queue.Name, *queue.Search)
	}

	if queue.Bindings != nil {
		reportIfDown(s, "bindings of queue "+queue.Name, *queue.Bindings)
	}

	for _, name := range slices.Sorted(maps.Keys(queue.QueuesDown)) {
		s.Missing = append(s.Missing, "queue "+name+": down, because "+queue.QueuesDown[name])
	}

	reportIfDown(s, "dead letters of queue "+queue.Name, queue.DeadLetters)
	reportIfDown(s, "wait queues of queue "+queue.Name, queue.WaitQueues)
	if queue.Memory != nil {
		reportIfDown(s, "memory of queue "+queue.Name, *queue.Memory)
	}
}

// Snapshots returns the status, and for each queue its status with its recent history.
func (p *Process) Snapshots() (status.Status, []status.Snapshot) {
	current := p.Status()
	vhost := p.Cfg.Vhost()

	snapshots := make([]status.Snapshot, len(current.Queues))
	for i, queue := range current.Queues {
		snapshots[i] = status.Snapshot{Status: current, Queue: queue, Vhost: vhost}
		p.completeSnapshot(&snapshots[i], i)
	}
	return current, snapshots
}

// PageSnapshots is like Snapshots, but first asks the broker for the depths of the queues, and the store for their
// replicas. Only the page and inspect call it, so polling /status costs those servers nothing.
func (p *Process) PageSnapshots() (status.Status, []status.Snapshot) {
	replicas := make([][]status.Replica, len(p.Queues))

	var readings sync.WaitGroup
	for i, queue := range p.Queues {
		readings.Go(func() { replicas[i] = queue.Replicas() })
	}
	p.sampler.refresh()
	readings.Wait()

	current, snapshots := p.Snapshots()
	for i := range snapshots {
		snapshots[i].Replicas = replicas[i]
	}
	return current, snapshots
}

// completeSnapshot adds the recent history and the settings of p.Queues[index].
func (p *Process) completeSnapshot(s *status.Snapshot, index int) {
	settings := &p.Cfg.Queues[index]

	s.Recent = p.History.Recent(index)
	s.Failures = p.Queues[index].RecentFailures()
	s.Quotes = p.Queues[index].Quotes()
	s.StoreRisks = p.storeRisksOf(settings)
	s.Ordered = settings.Ordering.Enabled()
}

// NotReady returns the reasons why the pod should get no traffic, or nil if it is ready. A dependency that is down
// counts only if the settings require its kind for readiness.
func (p *Process) NotReady() []string {
	if p.isDraining() {
		return []string{"draining"}
	}
	if p.Cfg.PublishesOnly() {
		return nil
	}

	var reasons []string
	check := func(kind, name string, dependency *flow.Dependency) {
		state := dependency.Status()
		if slices.Contains(p.Cfg.ReadyRequires, kind) && !state.Up {
			reasons = append(reasons, name+": "+state.Problem)
		}
	}

	check(config.ReadyStore, "store", p.StoreGate.Dependency)
	for _, queue := range p.Queues {
		if !queue.Pauses().Has(status.PauseAllReplicas) { // that pause would make every pod unready at once
			check(config.ReadyBroker, "consumer of queue "+queue.Config().Name, queue.Dependencies().Consumer)
		}
		check(config.ReadyService, "service of queue "+queue.Config().Name, queue.Dependencies().Service)
	}
	return reasons
}

// isDraining reports whether a shutdown or a drain has begun.
func (p *Process) isDraining() bool { return p.draining.Load() || p.isPausedByDrain() }

// isPausedByDrain reports whether there are queues, and a drain or a preStop hook has paused all of them.
func (p *Process) isPausedByDrain() bool {
	for _, queue := range p.Queues {
		pauses := queue.Pauses()
		if !pauses.Has(status.PauseDrain) && !pauses.Has(status.PausePreStop) {
			return false
		}
	}
	return len(p.Queues) > 0
}

// shouldShowConsumer reports whether a node that reaches a source queue would count a consumer, or the queue is down.
func (p *Process) shouldShowConsumer(source string) bool {
	index := slices.Index(p.Cfg.QueueNames, source)
	consumer := p.Queues[index].Dependencies().Consumer.Status()

	return consumer.Up || consumer.Why == broker.ErrQueueUnreachable.Why()
}
