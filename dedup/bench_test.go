package dedup

import (
	"context"
	"fmt"
	"sync"
	"syscall"
	"testing"
	"time"
)

// BenchmarkClaimAndRecord measures whole messages: a claim and a recorded
// success each, at several numbers in flight.
func BenchmarkClaimAndRecord(b *testing.B) {
	for _, inFlight := range []int{1, 16, 64} {
		b.Run(fmt.Sprint(inFlight), func(b *testing.B) {
			s, err := New(shared.config())
			must(b, err)
			defer s.Close()
			measure(b, inFlight, s.do)
		})
	}
}

func measure(b *testing.B, inFlight int, do func(context.Context, operation) (reply, error)) {
	ctx := context.Background()
	work := make(chan struct{}, inFlight)
	var workers sync.WaitGroup
	before := processorTime()
	start := time.Now()
	b.ReportAllocs()
	b.ResetTimer()
	for range inFlight {
		workers.Go(func() {
			for range work {
				claim := operation{
					kind: opClaim, key: "test:bench:" + NewDeadID(), token: NewToken(), compare: true,
					lease: 30_000, deadline: 60_000, retention: 60_000,
				}
				done := operation{kind: opSucceed, key: claim.key, status: 200, retention: 60_000}
				for _, op := range []operation{claim, done} {
					if _, err := do(ctx, op); err != nil {
						b.Error(err)
					}
				}
			}
		})
	}
	for range b.N {
		work <- struct{}{}
	}
	close(work)
	workers.Wait()
	b.StopTimer()
	b.ReportMetric(float64(b.N)/time.Since(start).Seconds(), "messages/s")
	b.ReportMetric(float64((processorTime()-before).Microseconds())/float64(b.N), "client-cpu-µs/message")
}

func processorTime() time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		return 0
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
