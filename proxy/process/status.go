package process

import (
	"fmt"
	"slices"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/flow"
	"rabbitonce/proxy/status"
)

// Status returns the content of /status. It is safe for concurrent use.
func (p *Process) Status() status.Status {
	s := status.Status{
		Warnings: slices.Concat(p.Cfg.Warnings, p.policies.Warnings()), Version: p.Cfg.Version, Replica: p.Holder.String(),
		State: status.StateConsuming, Started: p.started.UTC(), Queues: []status.Queue{},
	}
	need := func(name string, dependency status.Dependency) {
		if !dependency.Up {
			s.Missing = append(s.Missing, name+": "+dependency.Problem)
		}
	}
	if p.Cfg.PublishesOnly() {
		s.State = status.StatePublishing
	} else {
		s.Store, s.StoreLoss = p.StoreGate.Dependency.Status(), p.losses.current()
		need("store", s.Store)
	}
	if p.Outbound != nil {
		s.Publishing = p.Outbound.Status()
		need("publishing", status.Dependency{Up: !s.Publishing.Down(), Problem: s.Publishing.Problem})
	}
	paused := 0
	for i, q := range p.Queues {
		qs := q.Status()
		qs.Rates = p.History.Recent(i).RatesByName()
		qs.Depth = p.depths.get(qs.Name)
		s.Queues = append(s.Queues, qs)
		if len(qs.Paused) > 0 {
			paused++
			s.Missing = append(s.Missing, "consumer of queue "+qs.Name+": "+status.PausedText(qs.Name, q.Pauses().Reasons()))
			if qs.Consumer.Why == broker.EndQueueMissing.String() {
				need("queue "+qs.Name, qs.Consumer)
			}
		} else {
			need("consumer of queue "+qs.Name, qs.Consumer)
			if qs.Jobs != nil {
				need("work queue of queue "+qs.Name, qs.Jobs.Consumer)
			}
		}
		need("policy of queue "+qs.Name, status.Dependency{Up: qs.Refused == "", Problem: qs.Refused})
		need("service of queue "+qs.Name, qs.Service)
		if qs.Table != nil {
			need("table of queue "+qs.Name, qs.Table.Database)
		}
		need("dead letters of queue "+qs.Name, qs.DeadLetters)
		need("wait queues of queue "+qs.Name, qs.WaitQueues)
		if qs.Memory != nil {
			need("memory of queue "+qs.Name, *qs.Memory)
		}
		if qs.Brake != nil {
			s.Missing = append(s.Missing, fmt.Sprintf("queue %s: %d messages failed in a row, the last %s: %s",
				qs.Name, qs.Brake.InARow, qs.Brake.Last, qs.Brake.Hint))
		}
	}
	switch {
	case p.draining.Load():
		s.State = status.StateDraining
	case paused > 0 && paused == len(p.Queues):
		s.State = status.StatePaused
	case len(s.Missing) > 0:
		s.State = status.StateWaiting
	}
	return s
}

// Snapshots returns the status, and for each queue its status with its recent history.
func (p *Process) Snapshots() (status.Status, []status.Snapshot) {
	s := p.Status()
	all, vhost := make([]status.Snapshot, len(s.Queues)), p.Cfg.Vhost()
	for i, q := range s.Queues {
		all[i] = status.Snapshot{
			Status: s, Queue: q, Recent: p.History.Recent(i), Failures: p.Queues[i].RecentFailures(),
			Vhost: vhost, Ordered: p.Cfg.Queues[i].Ordering.Enabled(),
		}
	}
	return s, all
}

// NotReady returns the reasons why the pod should get no traffic, if any.
func (p *Process) NotReady() []string {
	if p.draining.Load() || p.drained() {
		return []string{"draining"}
	}
	if p.Cfg.PublishesOnly() {
		return nil
	}
	var all []string
	need := func(required, name string, dependency *flow.Dependency) {
		if s := dependency.Status(); slices.Contains(p.Cfg.ReadyRequires, required) && !s.Up {
			all = append(all, name+": "+s.Problem)
		}
	}
	need(config.ReadyStore, "store", p.StoreGate.Dependency)
	for _, q := range p.Queues {
		need(config.ReadyBroker, "consumer of queue "+q.Config().Name, q.Dependencies().Consumer)
		need(config.ReadyService, "service of queue "+q.Config().Name, q.Dependencies().Service)
	}
	return all
}

// drained reports whether every queue is paused by a drain.
func (p *Process) drained() bool {
	for _, q := range p.Queues {
		if !q.Pauses().Has(status.PauseDrain) && !q.Pauses().Has(status.PausePreStop) {
			return false
		}
	}
	return len(p.Queues) > 0
}
