package process

import (
	"context"
	"sync"
	"time"

	"rabbitonce/proxy/backoff"
	"rabbitonce/proxy/pipeline"
	"rabbitonce/proxy/status"
)

// WaitDrained waits until all queues are paused with nothing in flight and no running job.
// The error is flow.ErrResumed, jobs.ErrNotKnown or the cause of ctx's end.
func (p *Process) WaitDrained(ctx context.Context) error {
	for _, q := range p.Queues {
		if err := q.Pauses().WaitDrained(ctx); err != nil {
			return err
		}
		if err := q.WaitJobs(ctx); err != nil {
			return err
		}
	}
	return nil
}

// PreStop drains the queues before the service's container stops (HEALTH_DRAIN). If the pod ends, SIGTERM follows. If only that
// container restarts, the queues resume when a service has gone and come back, or preStopTimeout after PreStop has returned.
// They must resume by themselves, because Kubernetes never undoes a hook.
func (p *Process) PreStop(ctx context.Context) error {
	p.preStop.beginRequest()
	defer p.preStop.endRequest()
	return p.WaitDrained(ctx)
}

const preStopTimeout = 5 * time.Minute

// preStop pauses and resumes the queues for PreStop. It is safe for concurrent use.
type preStop struct {
	queues []*pipeline.Queue
	asked  chan struct{} // wakes run

	mu       sync.Mutex
	waiting  int       // requests without an answer yet
	answered time.Time // when the latest request ended
}

func newPreStop(queues []*pipeline.Queue) *preStop {
	return &preStop{queues: queues, asked: make(chan struct{}, 1)}
}

func (s *preStop) beginRequest() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.waiting++
	for _, q := range s.queues {
		q.Pause(status.PausePreStop)
	}
	select {
	case s.asked <- struct{}{}:
	default: // already signalled
	}
}

func (s *preStop) endRequest() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.waiting--
	s.answered = time.Now()
}

func (s *preStop) timeLeft() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.waiting > 0 {
		return preStopTimeout
	}
	return time.Until(s.answered.Add(preStopTimeout))
}

// run resumes the queues after each hook, until ctx ends.
func (s *preStop) run(ctx context.Context) {
	for {
		select {
		case <-s.asked:
		case <-ctx.Done():
			return
		}
		if s.awaitRestart(ctx); ctx.Err() != nil {
			return
		}
		s.mu.Lock() // a concurrent request must not end up with only some queues paused
		for _, q := range s.queues {
			q.Resume(status.PausePreStop)
		}
		s.mu.Unlock()
	}
}

// awaitRestart returns when a service has restarted, the time is up, or ctx ends.
func (s *preStop) awaitRestart(ctx context.Context) {
	restarted, stop := context.WithCancel(ctx)
	var watches sync.WaitGroup
	defer watches.Wait()
	defer stop()
	for _, q := range s.queues {
		watches.Go(func() {
			if q.ServiceGate().WaitRestart(restarted) == nil {
				stop()
			}
		})
	}
	for left := s.timeLeft(); left > 0 && backoff.Sleep(restarted, left) == nil; left = s.timeLeft() {
	}
}
