package process

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/status/backlog"
	"rabbitonce/proxy/status/symptom"
	"rabbitonce/proxy/wait"
)

const (
	tickInterval = 10 * time.Second // how soon the start, a first dead letter or a first retry leads to a count

	depthWait     = 500 * time.Millisecond // how long the page waits for a reading
	depthInterval = 3 * time.Second        // the minimum pause between the page's readings
	depthTimeout  = 5 * time.Second        // of one such reading; long enough to fail over to a second host
	depthMaxAge   = 15 * time.Second       // longer than the page's reload interval, so a slow reading shows next time
)

// sampler decides when the process counts its queues, wait queues and dead letters. It is safe for concurrent use.
//
// It counts in a round every 30 seconds, and on demand for the status page and the command inspect. In between, a tick
// counts once after the start, after a queue's first dead letter, and after its first retry in five minutes.
type sampler struct {
	count       broker.QueueCounter
	queues      []string // the source queues
	deadLetters *deadLetterWatch
	symptoms    *symptom.Monitor
	backlogs    *backlog.Monitor

	requests chan chan struct{}           // servePage closes each request when it is served
	latest   atomic.Pointer[depthReading] // nil until the page has asked
}

// depthReading is how many messages waited in each queue when the page last asked.
type depthReading struct {
	at     time.Time
	depths map[string]int
}

// run counts until ctx ends, and waits for its goroutines. They are several, so that a count that hangs, or a slow
// store, delays no other count.
func (s *sampler) run(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()

	running.Go(func() { s.backlogs.CompareIDs(ctx) })
	running.Go(func() { s.servePage(ctx) })
	running.Go(func() {
		for wait.Sleep(ctx, tickInterval) == nil {
			s.deadLetters.read(ctx, onFirstNeed, nil)
		}
	})
	running.Go(func() {
		for wait.Sleep(ctx, tickInterval) == nil {
			s.symptoms.Update(ctx, s.count)
		}
	})

	// The counts of a round start together, so that they share one connection.
	nextRound := time.Now().Add(backlog.RoundInterval)
	for wait.Sleep(ctx, time.Until(nextRound)) == nil {
		running.Go(func() { s.symptoms.CountWaitQueues(ctx, s.count, nil) })
		running.Go(func() { s.deadLetters.read(ctx, onSchedule, nil) })
		nextRound = s.backlogs.Round(ctx, s.count)
	}
}

// servePage serves the requests of refresh, one at a time, until ctx ends.
func (s *sampler) servePage(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case served := <-s.requests:
			s.readUnlessFresh(ctx)
			close(served)
		}
	}
}

// readUnlessFresh counts all queues in one call, unless the latest reading is younger than depthInterval.
func (s *sampler) readUnlessFresh(ctx context.Context) {
	if reading := s.latest.Load(); reading != nil && time.Since(reading.at) < depthInterval {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, depthTimeout)
	defer cancel()

	withDeadLetters := func(ctx context.Context, queues []string) broker.QueueCounts {
		return s.deadLetters.read(ctx, onDemand, queues)
	}
	depths := s.symptoms.CountWaitQueues(ctx, withDeadLetters, s.queues)
	s.latest.Store(&depthReading{at: time.Now(), depths: depths})
}

// refresh requests a reading and waits for it, at most depthWait.
func (s *sampler) refresh() {
	served := make(chan struct{})
	select {
	case s.requests <- served:
	default: // a reading is in progress, or the process is not running
		return
	}

	wait.AtMost(depthWait, served)
}

// depth returns the depth of a queue, or nil if no recent reading has it.
func (s *sampler) depth(queue string) *int {
	reading := s.latest.Load()
	if reading == nil || time.Since(reading.at) >= depthMaxAge {
		return nil
	}

	if depth, found := reading.depths[queue]; found {
		return &depth
	}
	return nil
}
