package pipeline

import (
	"time"

	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/flow"
	"rabbitonce/proxy/status"
)

// Status returns the queue's part of /status.
func (q *Queue) Status() status.Queue {
	d, requests, source, loop := q.Dependencies(), q.Requests().List(), q.source, q.loop
	s := status.Queue{
		Name: q.cfg.Name, DeadLetterQueue: q.cfg.DeadLetterQueue, Prefetch: q.cfg.Prefetch, Concurrency: q.cfg.Forward.Concurrency,
		Consumer: d.Consumer.Status(), Service: d.Service.Status(), DeadLetters: d.DeadLetters.Status(), WaitQueues: d.WaitQueues.Status(),
		Paused: loop.Pause.Status(), Brake: loop.Limiter.Brake(), Hint: loop.Limiter.Hint(), GoesOnWithoutStore: q.deliverer.Records.Optional,
		InFlight: int64(len(requests)), Waiting: source.Waits.Count(), Advice: source.Advisor.Advice(),
		Counts: q.Counts().ByName(), Reasons: source.Telemetry.DeadLetterCounts(), Warnings: source.Keeper.Warnings(),
		Refused: answer.ErrText(loop.Guard.OrderingRefusal()), SetAside: source.Oversized.Count(),
	}
	if len(requests) > 0 {
		s.Oldest = &requests[0].Since
	}
	if memory := source.Oversized.State.Status(); !memory.Up && len(s.Paused) == 0 {
		s.Memory = &memory
	}
	s.WithoutID = source.Telemetry.WithoutID()
	s.Retrying, s.Unclaimable = source.Telemetry.Failures.Due(time.Now())
	s.Suspicious = q.transport.Suspicions()
	for _, f := range *q.features {
		f.AddStatus(&s)
	}
	return s
}

// Dependencies are what a queue needs besides the store.
type Dependencies struct{ Consumer, Service, DeadLetters, WaitQueues *flow.Dependency }

// Dependencies returns the queue's dependencies.
func (q *Queue) Dependencies() Dependencies {
	return Dependencies{q.source.State, q.loop.Service.Dependency, q.deliverer.DeadLetters.State, q.source.Waits.State}
}

// Losses describes the wait and dead-letter queues that disappeared with messages in them.
func (q *Queue) Losses() []string { return q.source.Keeper.Losses() }

// Counts returns the totals since the start.
func (q *Queue) Counts() status.Counts { return q.source.Telemetry.Counts() }

// Requests returns the POSTs in flight.
func (q *Queue) Requests() *Requests { return &q.deliverer.Service.InFlight }

// MissingIDDeadLetters counts the dead letters that [Queue.RecentFailures] cannot list, because they have no ID.
func (q *Queue) MissingIDDeadLetters() int64 { return q.source.Telemetry.Failures.Unlisted() }

// RecentFailures lists the messages whose last attempt in this process did not succeed, newest first.
func (q *Queue) RecentFailures() []status.RecentFailure {
	all := q.source.Telemetry.Failures.List()
	for i, f := range all {
		if f.Next != nil {
			all[i].Next = new(q.loop.Limiter.NextAttempt(*f.Next))
		}
	}
	return all
}
