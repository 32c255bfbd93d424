package operator

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"rabbitonce/proxy/output/remedy"
	"rabbitonce/proxy/pipeline/replicas"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

func TestAnOutdatedRowHidesNoOtherConsumerFromTheWait(t *testing.T) {
	for name, event := range map[string]func(*world.Replica){
		"it confirms the pause while its consumer closes": func(*world.Replica) {},
		"its replica has just been killed":                (*world.Replica).Kill,
	} {
		t.Run(name, func(t *testing.T) {
			// With this timeout, the wait ends before a killed replica counts as silent.
			story.RunWithOperator(t, world.Options{Environ: []string{"FORWARD_TIMEOUT=2s"}}, func(w story.AllReplicas) {
				first := w.Start("first")
				w.Start("stranger", "DEDUP_PREFIX=other")
				time.Sleep(5 * time.Second)

				event(first)
				w.PauseFails(replicas.PauseOptions{Wait: true}, "1 other consumer(s) do not obey")
			})
		})
	}
}

func TestAConsumerThatItsRowDoesNotShowYetIsNoOtherConsumer(t *testing.T) {
	story.RunWithOperator(t, world.Options{}, func(w story.AllReplicas) {
		w.Start("first")
		time.Sleep(100 * time.Millisecond)
		w.Want("consumers", w.Broker.Consumers(world.Queue), 1)

		report, err := w.Operator.List(w.T.Context())
		must.Succeed(w.T, err)
		w.Want("other consumers", report.OtherConsumers, new(0))
	})
}

// The list of replicas is new, so the wait takes 70 seconds.
func TestOtherConsumersAreNamedInTimeToStopThemDuringTheWait(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		w.Handle(world.Always(world.Reply{Delay: 30 * time.Second}))
		w.Start("first")
		stranger := w.Start("stranger", "DEDUP_PREFIX=other")
		time.Sleep(5 * time.Second)
		w.Publish("a", "b")

		followRemedy := func(line remedy.Text) {
			if strings.HasSuffix(line.String(), "Stop each, and wait until it has exited") {
				w.WantDuration("the time of the warning", w.Elapsed(), "5s..10s")
				stranger.Stop()
			}
		}
		report, err := w.Operator().Pause(t.Context(), replicas.PauseOptions{Wait: true, Progress: followRemedy})
		must.Succeed(t, err)

		w.WantOnce("a", "b")
		w.WantText("the notes", fmt.Sprint(report.Notes), "workers that poll", "cannot be detected")
	})
}
