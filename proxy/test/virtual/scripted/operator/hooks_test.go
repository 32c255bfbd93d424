package operator

import (
	"errors"
	"testing"
	"time"

	"rabbitonce/proxy/process"
	"rabbitonce/proxy/test/kit/world"
)

func TestAHookFromOutsideThePodStopsNothing(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		r := w.Start("first")
		hook := make(chan error, 1)
		go func() { hook <- r.AwaitDrain(t.Context()) }()

		w.Until(time.Second)
		w.Publish("a")
		w.Want("why it is not ready", r.NotReady(), []string{})

		w.Want("refused", errors.Is(<-hook, process.ErrNoDrain), true)
		w.WantDuration("the refusal", w.Elapsed(), "10s")
		w.WantRequests("a #1 200 @1s")
		w.WantLogged(0, "paused")
	})
}

func TestAHookFromOutsideThePodWaitsForItsDrain(t *testing.T) {
	for name, begin := range map[string]func(*world.Replica){
		"the sidecar's hook":               func(r *world.Replica) { r.Command("drain") },
		"SIGTERM to an ordinary container": func(r *world.Replica) { r.Stop() },
	} {
		world.RunCase(t, name, world.Options{}, func(t *testing.T, w *world.World) {
			w.Script("a", world.Reply{Delay: 30 * time.Second})
			r := w.Start("first")
			w.Publish("a")
			w.Until(time.Second)

			answered := make(chan time.Duration, 1)
			go func() {
				w.Want("the hook's error", r.AwaitDrain(t.Context()), nil)
				answered <- w.Elapsed()
			}()
			w.Until(5 * time.Second)
			begin(r)

			w.WantDuration("the answer", <-answered, "30s")
			w.WantRequests("a #1 200")
			w.WantSettled()
		})
	}
}

func TestAHookFromOutsideThePodDoesNotProlongADrain(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		r := w.Start("first")
		w.Until(time.Second)
		r.Command("drain")
		w.Want("the hook's error", r.AwaitDrain(t.Context()), nil)

		r.Command("drain", "--undo")
		w.Publish("a")
		w.Until(2 * time.Second)
		w.WantRequests("a #1 200")
	})
}

func TestAHookFromInsideThePodPausesUntilTwoMinutesAfterTheLastAnswer(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		w.Script("a", world.Reply{Delay: 3 * time.Minute})
		r := w.Start("first", "FORWARD_TIMEOUT=4m")
		w.Publish("a")
		w.Until(time.Second)

		w.Want("the hook's error", r.PreStop(t.Context()), nil)
		w.WantDuration("its answer", w.Elapsed(), "3m")
		w.Publish("b")

		w.Until(4 * time.Minute)
		w.Want("the second hook's error", r.PreStop(t.Context()), nil)
		r.WantMetric(`rabbitonce_queue_paused{why="pre-stop"}`, 1)

		w.Until(7 * time.Minute)
		w.Want("why it is not ready", r.NotReady(), []string{})
		w.WantRequests("a #1 200", "b #1 200 @6m")
		w.WantSettled()
	})
}
