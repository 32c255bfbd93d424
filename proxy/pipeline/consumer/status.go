package consumer

import (
	"rabbitonce/proxy/output"
	"rabbitonce/proxy/status"
)

// AddStatus adds what holds the queue, and what the broker's policies say about it.
func (l *Loop) AddStatus(s *status.Queue) {
	s.HeldBy = map[string]string{}
	for _, hold := range l.Holds {
		if problem := hold.Problem(); problem != "" {
			s.HeldBy[hold.Name] = problem
		}
	}

	s.Refused = output.ErrText(l.Guard.OrderingRefusal())
	s.QueuesDown = l.Guard.QueuesDown()
	s.WrongBindings = l.Guard.BindingMistakes()
	s.DroppedRetries = l.Guard.Verdict().DroppedRetries()
}

// AddStatus adds the consumer, its brake, and the messages that wait. s.Paused must be set.
func (q *Source) AddStatus(s *status.Queue) {
	s.Consumer = q.State.Status()
	s.Advice = q.Advisor.Advice()
	s.Warnings = q.Keeper.Warnings()
	s.Backlog = q.Backlog.Report()
	s.Drops = q.Drops.Report()

	s.Brake = q.Loop.Limiter.BrakeStatus()
	if s.Brake != nil {
		s.Brake.Yielding = q.Brake.IsYielding()
	}

	s.SetAside = q.Oversized.Count()
	memory := q.Oversized.State.Status()
	waitsForMemory := !memory.Up && len(s.Paused) == 0 // a paused queue waits for its resume instead
	if waitsForMemory {
		s.Memory = &memory
	}

	if !q.Cfg.Ordering.Enabled() { // an ordered queue has it as a hold
		s.LostConsumer = q.Lost.Problem()
	}
}
