package process

import (
	"context"
	"sync"
	"time"

	"rabbitonce/proxy/backoff"
	"rabbitonce/proxy/pipeline"
	"rabbitonce/proxy/status"
)

// How the process ends:
//
//  1. Optionally, a preStop hook calls GET /drain (PreStop, below). That pauses the queues, but does not end the process.
//  2. SIGTERM or SIGINT (package command), or POST /quit, ends the context of Run, which calls shutdown. A second signal is ignored.
//  3. Drain: /readyz fails, consumers stop, deliveries that are not in flight are requeued, and requests in flight finish.
//     Jobs are not waited for: they can report to the next process.
//  4. Abort: shortly before SHUTDOWN_GRACE is over, the remaining requests are cut off and their outcome is recorded as unknown.
//  5. The connections close, so the broker requeues what is still unacknowledged.
//  6. The service can still publish for PUBLISH_LINGER. Then the store stops.
//  7. Package admin closes the listeners, SIDECAR_ADDR last, and the exit code is 0.

// tasks holds the goroutines of Run and the functions that stop them.
type tasks struct {
	queues, background           sync.WaitGroup
	drain, abort, stopBackground context.CancelCauseFunc
}

// newContexts returns nested contexts, which shutdown ends from the last to the first.
func (t *tasks) newContexts() (backgroundCtx, abortCtx, drainCtx context.Context) {
	backgroundCtx, t.stopBackground = context.WithCancelCause(context.Background())
	abortCtx, t.abort = context.WithCancelCause(backgroundCtx)
	drainCtx, t.drain = context.WithCancelCause(abortCtx)
	return backgroundCtx, abortCtx, drainCtx
}

func (p *Process) shutdown(t *tasks) {
	p.draining.Store(true)
	p.Log.Info("draining", "grace", p.Cfg.ShutdownGrace.String())
	began := time.Now()
	t.drain(pipeline.ErrDraining)
	reserve := min(pipeline.ShutdownReserve, p.Cfg.ShutdownGrace/3)
	if !waitAtMost(&t.queues, p.Cfg.ShutdownGrace-reserve) {
		p.Log.Warn("SHUTDOWN_GRACE is almost over: requests in flight are cut off; their outcome is unknown")
		t.abort(pipeline.ErrGraceOver)
		if !waitAtMost(&t.queues, reserve/2) {
			p.Log.Warn("exiting with work unfinished: unacknowledged deliveries go back to their queues")
		}
	}
	t.abort(pipeline.ErrGraceOver)
	p.closeConnections(reserve / 3)
	if p.Outbound != nil {
		time.Sleep(min(p.Cfg.Publish.Linger, p.Cfg.ShutdownGrace-reserve/2-time.Since(began)))
	}
	p.Log.Info("stopped", "took", time.Since(began).Round(time.Millisecond).String())
	t.stopBackground(nil)
	waitAtMost(&t.background, 200*time.Millisecond) // the store may not be answering
}

// closeConnections closes all connections in parallel, and abandons those that take longer than limit.
func (p *Process) closeConnections(limit time.Duration) {
	var closing sync.WaitGroup
	closing.Go(p.publisher.Close)
	closing.Go(p.tables.Close)
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	closing.Go(func() { p.traces.Close(ctx) })
	for _, q := range p.Queues {
		closing.Go(q.Close)
	}
	waitAtMost(&closing, limit)
}

// waitAtMost reports whether the group finished in time.
func waitAtMost(group *sync.WaitGroup, limit time.Duration) bool {
	done := make(chan struct{})
	go func() { defer close(done); group.Wait() }()
	select {
	case <-done:
		return true
	case <-time.After(limit):
		return false
	}
}

// WaitDrained waits until all queues are paused with nothing in flight and no running job.
// The error is flow.ErrResumed or the cause of ctx's end.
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
