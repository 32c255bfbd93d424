package process

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/status/backlog"
	"rabbitonce/proxy/status/symptom"
	"rabbitonce/proxy/test/kit/must"
)

// newTestSampler returns a sampler of the queue orders. Like the real counter, it asks nothing about no queues.
func newTestSampler(ask broker.QueueCounter) *sampler {
	count := func(ctx context.Context, queues []string) broker.QueueCounts {
		if len(queues) == 0 {
			return nil
		}
		return ask(ctx, queues)
	}

	return &sampler{
		count:       count,
		queues:      []string{"orders"},
		deadLetters: newDeadLetterWatch(count),
		symptoms:    new(symptom.Monitor),
		backlogs:    new(backlog.Monitor),
		requests:    make(chan chan struct{}),
	}
}

func TestDeadLettersAreCountedAtTheFirstTickAndThenWithEveryOtherRound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		var mu sync.Mutex
		var seconds []int
		s := newTestSampler(func(context.Context, []string) broker.QueueCounts {
			mu.Lock()
			defer mu.Unlock()

			seconds = append(seconds, int(time.Since(began).Seconds()))
			return broker.QueueCounts{"orders.dead": {Ready: 1}}
		})
		s.deadLetters.add("orders", "orders.dead", func() uint64 { return 0 })

		ctx, cancel := context.WithTimeout(t.Context(), 200*time.Second)
		defer cancel()
		s.run(ctx)

		must.Equal(t, "seconds of the counts", []int{10, 60, 120, 180}, seconds)
	})
}

func TestDepthIsReadOnDemandAndExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		readings := 0
		s := newTestSampler(func(context.Context, []string) broker.QueueCounts {
			readings++
			return broker.QueueCounts{"orders": {Ready: readings}}
		})
		go s.run(t.Context())
		for i, step := range []struct {
			after time.Duration
			want  int
		}{{time.Hour, 1}, {depthInterval - 1, 1}, {1, 2}} {
			time.Sleep(step.after)
			s.refresh()
			if got := s.depth("orders"); got == nil || *got != step.want {
				t.Fatalf("step %d does not show reading %d", i, step.want)
			}
		}
		if s.depth("missing") != nil {
			t.Error("a queue that was not read has a depth")
		}
		time.Sleep(depthMaxAge)
		if s.depth("orders") != nil {
			t.Error("an old depth is still reported")
		}
	})
}

func TestDepthDoesNotWaitForAHangingBroker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var readings atomic.Int32
		s := newTestSampler(func(ctx context.Context, _ []string) broker.QueueCounts {
			readings.Add(1)
			<-ctx.Done()
			return nil
		})
		go s.run(t.Context())
		for round := range int32(2) {
			time.Sleep(depthTimeout + depthInterval)
			start := time.Now()
			for range 10 {
				s.refresh()
			}
			if took := time.Since(start); took != depthWait || readings.Load() != round+1 || s.depth("orders") != nil {
				t.Errorf("round %d: waited %v, %d readings, depth %v", round, took, readings.Load(), s.depth("orders"))
			}
		}
	})
}
