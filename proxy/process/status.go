package process

import (
	"fmt"

	"rabbitonce/proxy/status"
)

// Status is safe for concurrent use.
func (p *Process) Status() status.Status {
	s := status.Status{Warnings: p.Cfg.Warnings, Version: p.Cfg.Version, Replica: p.Holder.String(), State: status.StateConsuming, Started: p.started.UTC(), Store: p.StoreGate.Dependency.Status()}
	need := func(name string, part status.Dependency) {
		if !part.Up {
			s.Missing = append(s.Missing, name+": "+part.Problem)
		}
	}
	need("store", s.Store)
	paused := 0
	for i, q := range p.Queues {
		qs := q.Status()
		qs.Rates = p.History.Recent(i).RatesByName()
		qs.Depth = p.depths.get(qs.Name)
		s.Queues = append(s.Queues, qs)
		if len(qs.Paused) > 0 {
			paused++
			s.Missing = append(s.Missing, "consumer of queue "+qs.Name+": "+status.PausedText(qs.Name, q.Pauses().Reasons()))
		} else {
			need("consumer of queue "+qs.Name, qs.Consumer)
		}
		need("service of queue "+qs.Name, qs.Service)
		need("dead letters of queue "+qs.Name, qs.DeadLetters)
		need("wait queues of queue "+qs.Name, qs.WaitQueues)
		if qs.Brake != nil {
			s.Missing = append(s.Missing, fmt.Sprintf("queue %s: %d messages in a row did not end done, the last %s: %s", qs.Name, qs.Brake.InARow, qs.Brake.Last, qs.Brake.Hint))
		}
	}
	switch {
	case p.draining.Load():
		s.State = status.StateDraining
	case paused == len(p.Queues):
		s.State = status.StatePaused
	case len(s.Missing) > 0:
		s.State = status.StateWaiting
	}
	return s
}
