package dedup

import (
	"context"
	"fmt"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
)

// BenchmarkClaimAndRecord measures whole messages: a claim and a recorded
// success each, at several numbers in flight. For comparison, "unbatched" sends
// every operation on its own, and "library" leaves the batching to the Redis
// library's own auto-pipelining.
func BenchmarkClaimAndRecord(b *testing.B) {
	for _, inFlight := range []int{1, 16, 64} {
		b.Run(fmt.Sprintf("batched/%d", inFlight), func(b *testing.B) {
			s, err := New(shared.config())
			must(b, err)
			defer s.Close()
			measure(b, inFlight, s.do)
		})
		b.Run(fmt.Sprintf("library/%d", inFlight), func(b *testing.B) { measure(b, inFlight, libraryDo(b)) })
		b.Run(fmt.Sprintf("unbatched/%d", inFlight), func(b *testing.B) {
			options, err := redisOptions(shared.config())
			must(b, err)
			options.PoolSize = inFlight
			backend := newRedis(shared.config(), options)
			defer backend.close()
			measure(b, inFlight, func(ctx context.Context, op operation) (reply, error) {
				c := &request{op: op}
				backend.run(ctx, []*request{c})
				return c.reply, c.err
			})
		})
	}
}

// libraryDo returns what runs an operation by the library's auto-pipelining,
// with its own settings for it.
func libraryDo(b *testing.B) func(context.Context, operation) (reply, error) {
	settings, err := redisOptions(shared.config())
	must(b, err)
	options := settings.Simple()
	options.PipelinePoolSize = 0 // the library's default
	client := redis.NewClient(options)
	batching, err := client.AutoPipeline()
	must(b, err)
	must(b, client.ScriptLoad(context.Background(), protocolSource).Err())
	hash := redis.NewScript(protocolSource).Hash()
	b.Cleanup(func() {
		_ = batching.Close()
		_ = client.Close()
	})
	return func(ctx context.Context, op operation) (reply, error) {
		command := redis.NewSliceCmd(ctx, scriptCommand("EVALSHA", hash, []*request{{op: op}})...)
		if err := batching.Process(ctx, command); err != nil {
			return reply{}, err
		}
		return readReply(command.Val(), 0)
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
