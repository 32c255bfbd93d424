package lookup

import (
	"slices"
	"strings"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

func TestTheLateCommitOfAKilledReplicaIsNotRepeated(t *testing.T) {
	const awaited = "a request without a recorded answer may still save its work"

	for name, c := range map[string]struct {
		commitAfter time.Duration
		endsWithin  time.Duration
		requests    int
	}{
		"saved before the crash": {time.Second, 70 * time.Second, 1},
		"saved at the last":      {lastCoveredCommit, 250 * time.Second, 1},
		"never saved":            {time.Hour, 250 * time.Second, 2},
	} {
		for _, ordering := range []string{"ORDERING=none", "ORDERING=queue"} {
			runSearch(t, name+", "+ordering, func(w *world.World, app *searchApp) {
				settings := slices.Concat(atDefaultTimes, []string{ordering})
				sender := app.startWithWitness(settings...)
				app.lockOnce(world.Reply{Hang: true}, c.commitAfter)
				w.Publish("late", "good")
				began := w.AwaitRequest("late", 1).At

				time.Sleep(2 * time.Second)
				sender.Kill()
				successor := sender.StartAgain(settings...)

				if c.commitAfter > time.Minute {
					time.Sleep(2 * time.Minute)
					page := story.StatusPageOf(successor)
					w.Want("the page says why the queue stands", strings.Contains(page, awaited), ordering == "ORDERING=queue")
					w.Want("the page is green", strings.Contains(page, `"top"><span class="mark ok`), ordering == "ORDERING=none")
				}
				time.Sleep(time.Until(began.Add(c.endsWithin)))

				w.Want("requests", len(w.Requests("late")), c.requests)
				w.Want("the notice stays", strings.Contains(story.StatusPageOf(successor), awaited), false)
				app.wantExact("late", "good")
			})
		}
	}
}
