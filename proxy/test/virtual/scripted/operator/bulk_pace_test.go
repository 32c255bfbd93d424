package operator

import (
	"path/filepath"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

func TestADiscardFromADistantBrokerTakesAtMostThreeExports(t *testing.T) {
	distant := func(int) func() time.Duration { return func() time.Duration { return 10 * time.Millisecond } }

	world.Run(t, world.Options{Latency: distant}, func(t *testing.T, w *world.World) {
		w.Declare(world.DeadLetterQueue, nil)
		story.FillDeadLetterQueue(w, 2000)

		w.Command("dead-letters", "export", "orders")
		export := w.Elapsed()
		result := w.Command("dead-letters", "discard", "orders", "--all", "--yes", "--backup", filepath.Join(t.TempDir(), "backup"))

		w.WantText("the result", result.Stdout, "discarded: 2000")
		w.WantDeadLetters()
		if discard := w.Elapsed() - export; discard > 3*export {
			t.Errorf("the discard took %v, and the export %v", discard, export)
		}
	})
}

func TestARetryLeavesHalfOfTheRateToLiveMessages(t *testing.T) {
	options := world.Options{Environ: []string{world.RetryUnknown, "FORWARD_RATE=10"}}

	withEachBulkRetry(t, options, func(t *testing.T, w *world.World, retry bulkRetry) {
		w.Declare(world.DeadLetterQueue, nil)
		story.FillDeadLetterQueue(w, 200)
		r := w.Start("first")
		time.Sleep(time.Minute)

		wait := retry(w, r)
		time.Sleep(10 * time.Second)
		published := time.Now()
		w.Publish("live")
		w.WantDuration("the wait of a live message", w.AwaitRequest("live", 1).At.Sub(published), "0s..500ms")

		wait()
		w.WantDuration("the retry", w.Elapsed()-time.Minute, "39s..42s")
	})
}

func TestTheDefaultRateOfARetryCountsBatches(t *testing.T) {
	options := world.Options{Environ: []string{world.RetryUnknown, "FORWARD_RATE=1", "FORWARD_BATCH=20"}}

	withEachBulkRetry(t, options, func(_ *testing.T, w *world.World, retry bulkRetry) {
		w.Declare(world.DeadLetterQueue, nil)
		story.FillDeadLetterQueue(w, 100)
		r := w.Start("first")
		time.Sleep(time.Minute)

		retry(w, r)()
		w.WantDuration("the retry", w.Elapsed()-time.Minute, "9s..12s")
	})
}

func TestADeletionIsNotSlowedByTheRateOfRequests(t *testing.T) {
	for _, way := range []string{"redrive", "route"} {
		world.RunCase(t, way, world.Options{Environ: []string{"FORWARD_RATE=1"}}, func(_ *testing.T, w *world.World) {
			w.Declare(world.DeadLetterQueue, nil)
			options := []string{"delete=true"}
			for _, id := range story.FillDeadLetterQueue(w, 10) {
				options = append(options, "id="+id)
			}
			r := w.Start("first")
			time.Sleep(time.Minute)

			bulkRetries[way](w, r, options...)()
			w.WantDuration("the deletion", w.Elapsed()-time.Minute, "0s..2s")
			w.WantDeadLetters()
		})
	}
}
