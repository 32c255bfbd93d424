package pipeline

import (
	"rabbitonce/forward"
	"rabbitonce/proxy/flow"
	"rabbitonce/proxy/pipeline/message"
	"rabbitonce/proxy/status"
)

// Status returns the queue's part of /status.
func (q *Queue) Status() status.Queue {
	s := status.Queue{
		Name:            q.cfg.Name,
		DeadLetterQueue: q.cfg.DeadLetterQueue,
		Prefetch:        q.cfg.Prefetch,
		Concurrency:     q.cfg.Forward.Concurrency,
		Setup:           q.loop.Limiter.Hints,

		Paused:        q.pauseStatus(),
		Bindings:      q.bindings.status(),
		FailedReplies: q.failedReplies(),
		SetupWarnings: q.warnings.List(),
	}

	s.Setup.Lease = q.cfg.Dedup.Lease
	s.Setup.Load = q.shared.loads[q.client.Address()]

	q.loop.AddStatus(&s)
	q.source.AddStatus(&s)
	q.deliverer.AddStatus(&s)
	q.source.Telemetry.AddStatus(&s)
	for _, f := range q.features {
		f.AddStatus(&s)
	}
	return s
}

// Quotes returns the service's failing answers to the latest health check and search. /status must not have them.
func (q *Queue) Quotes() forward.Quotes { return q.client.Quotes() }

// Dependencies are what a queue needs besides the store.
type Dependencies struct {
	Consumer    *flow.Dependency
	Service     *flow.Dependency
	DeadLetters *flow.Dependency
	WaitQueues  *flow.Dependency
}

// Dependencies returns the queue's dependencies.
func (q *Queue) Dependencies() Dependencies {
	return Dependencies{
		Consumer:    q.source.State,
		Service:     q.loop.Service.Dependency,
		DeadLetters: q.deliverer.DeadLetters.State,
		WaitQueues:  q.source.Waits.State,
	}
}

// Losses describes the wait and dead-letter queues that disappeared with messages in them.
func (q *Queue) Losses() []string { return q.source.Keeper.Losses() }

// Counts returns the totals since the start.
func (q *Queue) Counts() status.Counts { return q.source.Telemetry.Counts() }

// Requests returns the POSTs in flight.
func (q *Queue) Requests() *message.Requests { return &q.deliverer.Service.InFlight }

// MissingIDDeadLetters counts the dead letters that [Queue.RecentFailures] cannot list, because they have no ID.
func (q *Queue) MissingIDDeadLetters() int64 { return q.source.Telemetry.Failures.Unlisted() }

// RecentFailures lists the messages whose last attempt in this process did not succeed, newest first.
func (q *Queue) RecentFailures() []status.RecentFailure {
	failures := q.source.Telemetry.Failures.List()

	// The brake may delay a retry beyond the time at which it is due.
	nextTrial := q.loop.Limiter.Brake.State().NextRetry.UTC()
	for i, failure := range failures {
		if failure.Next == nil {
			continue
		}

		nextAttempt := q.loop.Limiter.NextAttempt(*failure.Next)
		if failure.Failure.Braked && nextTrial.After(nextAttempt) {
			nextAttempt = nextTrial
		}
		failures[i].Next = &nextAttempt
	}

	return failures
}

// noteChange has the queue's notices logged now.
func (w *wiring) noteChange() {
	w.shared.NoteChange(w.cfg.Name)
}
