package process

import (
	"context"
	"net/http"
	"sync"
	"time"

	"rabbitonce/proxy/backoff"
	"rabbitonce/proxy/pipeline"
	"rabbitonce/proxy/status"
)

// preStopTimeout is how long the queues stay paused after GET /drain has answered, if the service is not seen to restart.
const preStopTimeout = 5 * time.Minute

// preStop is the drain that the service's container asks for before it stops (HEALTH_DRAIN). Nobody has to undo it: either
// the whole pod ends, and SIGTERM follows, or the container alone is restarted, and consumption goes on when one of the queues'
// services was seen gone and is back, or preStopLonging after the answer. Safe for concurrent use.
type preStop struct {
	queues []*pipeline.Queue
	asked  chan struct{} // has room for one

	mu       sync.Mutex
	waiting  int       // requests without an answer yet
	answered time.Time // the latest
}

func newPreStop(queues []*pipeline.Queue) *preStop {
	return &preStop{queues: queues, asked: make(chan struct{}, 1)}
}

// servePreStop answers when nothing is under way.
func (p *Process) ServePreStop(w http.ResponseWriter, r *http.Request) {
	s := p.preStop
	s.begin()
	defer s.end()
	if err := p.WaitDrained(r.Context()); err != nil {
		http.Error(w, err.Error(), http.StatusConflict)
		return
	}
	_, _ = w.Write([]byte("drained\n"))
}

func (s *preStop) begin() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.waiting++
	for _, q := range s.queues {
		q.Pause(status.PausePreStop)
	}
	select {
	case s.asked <- struct{}{}:
	default: // the watch is on its way
	}
}

func (s *preStop) end() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.waiting--
	s.answered = time.Now()
}

// left is how long consumption has to stand still yet for a service that is not seen gone.
func (s *preStop) left() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.waiting > 0 {
		return preStopTimeout
	}
	return time.Until(s.answered.Add(preStopTimeout))
}

// run lets the queues go on when it is time, until ctx ends.
func (s *preStop) run(ctx context.Context) {
	for {
		select {
		case <-s.asked:
		case <-ctx.Done():
			return
		}
		if s.watch(ctx) != nil {
			return
		}
		s.resume()
	}
}

func (s *preStop) resume() {
	s.mu.Lock() // so that a request that comes now halts after it, not in between
	defer s.mu.Unlock()
	for _, q := range s.queues {
		q.Resume(status.PausePreStop)
	}
}

// watch returns when a service was gone and is back, or the time is over. The error is the cause of ctx's end.
func (s *preStop) watch(ctx context.Context) error {
	restarted, stop := context.WithCancel(ctx)
	defer stop()
	var watches sync.WaitGroup
	defer watches.Wait()
	for _, q := range s.queues {
		watches.Go(func() {
			if q.ServiceGate().WaitRestart(restarted) == nil {
				stop()
			}
		})
	}
	for left := s.left(); left > 0 && backoff.Sleep(restarted, left) == nil; left = s.left() {
	}
	stop()
	return context.Cause(ctx)
}
