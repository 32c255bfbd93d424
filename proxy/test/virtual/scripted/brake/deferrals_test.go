package brake

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

const limitWarning = "the service defers the same messages again and again"

var tooManyRequests = world.Reply{Status: http.StatusTooManyRequests}

// Each message is sent twice. Further requests get the 50 tokens of a full budget, and one a second.
func TestTheBudgetLimitsRefusalsAndStrandsNothing(t *testing.T) {
	const messages, seconds = 60, 90

	for name, c := range map[string]struct {
		options world.Options
		batches bool
	}{
		"plain":      {},
		"long work":  {options: story.WithJobs},
		"batches":    {options: world.Options{Environ: []string{"FORWARD_BATCH=10", world.RetryUnknown}}, batches: true},
		"without ID": {options: world.Options{Environ: []string{"DEDUP_ID_FROM=header:absent", "DEDUP_ON_MISSING_ID=forward"}}},
	} {
		world.RunCase(t, name, c.options, func(t *testing.T, w *world.World) {
			var refusals, successes atomic.Int64
			w.Handle(func(r world.Request) world.Reply {
				count, success := 1, world.Reply{}
				if c.batches {
					entries := story.EntriesOf(r)
					count, success = len(entries), story.Listed(entries)
				}

				if w.Elapsed() >= seconds*time.Second {
					successes.Add(int64(count))
					return success
				}
				refusals.Add(int64(count))
				return world.Reply{Status: http.StatusTooManyRequests, Header: http.Header{"Delivery-Action": {"defer"}}}
			})

			w.Start("first")
			w.Publish(world.IDs("order", messages)...)
			w.Until((seconds + 45) * time.Second)

			const inFlight = 4
			if got, most := refusals.Load(), int64(2*messages+50+seconds+inFlight); got > most || got < 3*messages {
				t.Errorf("%d refusals, want %d to %d", got, 3*messages, most)
			}
			w.Want("successes", successes.Load(), int64(messages))
			w.WantDeadLetters()
			w.WantSettled()
		})
	}
}

func TestJobsThatReportADeferralSpendTheBudget(t *testing.T) {
	const messages, seconds = 60, 90

	world.Run(t, story.WithJobs, func(t *testing.T, w *world.World) {
		w.Handle(world.Always(world.Accept))
		w.Start("first", "FORWARD_WORK_CONCURRENCY=4")
		w.Publish(world.IDs("order", messages)...)

		reported := 0
		for w.Elapsed() < seconds*time.Second {
			time.Sleep(100 * time.Millisecond)
			for _, request := range w.Requests()[reported:] {
				w.JobOf(request).WantReport("defer", http.StatusNoContent)
				reported++
			}
		}

		const running = 4
		if most := 2*messages + 50 + seconds + running + 1; reported > most || reported < 3*messages {
			t.Errorf("%d jobs, want %d to %d", reported, 3*messages, most)
		}
	})
}

func TestTheBudgetHoldsNoMessagePastItsMaxAge(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		w.Handle(world.Always(tooManyRequests))
		w.Start("first", "RETRY_MAX_AGE=1m")
		w.Publish(world.IDs("order", 100)...)

		w.Until(time.Minute - time.Second)
		w.WantDeadLetters()

		w.Until(100 * time.Second)
		w.WantQueue(world.DeadLetterQueue, 100, 0)
	})
}

func TestTheAdvisedRateEndsTheRefusals(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		var lastSuccess atomic.Int64 // the service allows two requests a second
		w.Handle(func(world.Request) world.Reply {
			if slot := int64(w.Elapsed()/(time.Second/2)) + 1; lastSuccess.Swap(slot) == slot {
				return tooManyRequests
			}
			return world.Reply{}
		})

		first := w.Start("first")
		w.Publish(world.IDs("order", 150)...)
		w.Until(30 * time.Second)
		w.WantLogged(1, limitWarning, "level=WARN")
		w.Want("the status names FORWARD_RATE", strings.Contains(first.Status().Queues[0].Hint, "FORWARD_RATE"), true)

		first.Stop()
		time.Sleep(time.Second)
		before := len(w.Requests())
		w.Start("second", "FORWARD_RATE=1.9")
		time.Sleep(2 * time.Minute)

		for _, request := range w.Requests()[before:] {
			w.Want("the answer to "+request.ID, request.Status, http.StatusOK)
		}
		w.WantFinished()
	})
}
