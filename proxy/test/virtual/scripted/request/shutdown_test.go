package request

import (
	"net/http"
	"testing"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

// Deliveries that were returned while the consumer still takes some would come back to it, and be returned twice.
func TestAShutdownFinishesRequestsAndReturnsTheRestOnce(t *testing.T) {
	for name, stop := range map[string]func(*world.Replica){
		"SIGTERM":    (*world.Replica).Terminate,
		"POST /quit": func(r *world.Replica) { r.WantAdmin("POST /quit", http.StatusOK) },
	} {
		world.RunCase(t, name, world.Options{Environ: []string{"RETRY_MAX_ATTEMPTS=1", "PREFETCH=50"}}, func(t *testing.T, w *world.World) {
			w.Handle(world.Always(world.Reply{Delay: 10 * time.Second}))
			first, orders := w.Start("first"), world.IDs("order", 50)
			time.Sleep(time.Second)
			w.Publish(orders...)
			time.Sleep(time.Second)
			stop(first)
			w.WantDuration("the end", first.Wait(), "11.2s") // the fourth request began 200 ms after the first
			w.WantLogged(1, "stopped")
			w.WantQueue(world.Queue, 46, 0)
			w.Handle(nil)
			w.Start("second")
			time.Sleep(time.Second)
			w.WantOnce(orders...)
			w.Want("returns", story.MostReturns(w), 1)
			w.WantSettled()
		})
	}
}

func TestARequestThatOutlastsTheGraceHasAnUnknownOutcome(t *testing.T) {
	world.Run(t, world.Options{}.With(world.RetryUnknown), func(t *testing.T, w *world.World) {
		w.Script("a", world.Reply{Hang: true}, world.Reply{})
		first := w.Start("first", "SHUTDOWN_GRACE=25s")
		w.Publish("a")
		time.Sleep(time.Second)
		w.WantDuration("the end, 3 s before that of SHUTDOWN_GRACE", first.Stop(), "23s")
		w.WantLogged(1, "the outcome of a request is unknown: the service may have done the work", "id=a")
		got := w.Record("a")
		w.Want("state, attempts and unknown outcomes", []any{got.State, got.Attempts, got.Unknown, got.EverUnknown}, []any{dedup.StateWaiting, 1, 1, true})
		w.WantQueue(world.Queue, 1, 0)
		w.Start("second")
		time.Sleep(5 * time.Minute)
		w.WantRequests("a #1 unanswered", "a #2 flagged 200 +61s..90s")
		w.WantFinished()
	})
}

// This is how a pod usually ends.
func TestAShutdownAfterTheServiceUsesNoAttempt(t *testing.T) {
	world.Run(t, world.Options{Environ: []string{"RETRY_MAX_ATTEMPTS=1"}}, func(t *testing.T, w *world.World) {
		first, orders := w.Start("first"), world.IDs("order", 30)
		w.Publish(orders[0])
		time.Sleep(time.Second)
		w.SetDown(world.ServiceAddress, true)
		time.Sleep(time.Second)
		w.Publish(orders[1:]...)
		time.Sleep(time.Second)
		first.WantState("waiting", "service")
		w.WantDuration("the end", first.Stop(), "3s")
		w.SetDown(world.ServiceAddress, false)
		w.Start("second")
		time.Sleep(time.Second)
		w.WantOnce(orders...)
		w.WantSettled()
	})
}

func TestASuccessIsAckedAtShutdownEvenIfTheStoreHangs(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		w.Handle(world.Always(world.Reply{Delay: 2 * time.Second}))
		r := w.Start("first", "SHUTDOWN_GRACE=9s")
		w.Publish("a", "b", "c")
		time.Sleep(time.Second)
		w.SetStore(world.StoreHangs)
		w.WantDuration("the end", r.Stop(), "7s..10s")
		w.WantOnce("a", "b", "c")
		w.WantSettled()
	})
}

func TestAShutdownGivesUpAllThatWaitsAndFinishesTheRequest(t *testing.T) {
	for ordering, retrying := range map[string][]string{"none": {"failed"}, "queue": nil} {
		world.RunCase(t, ordering, world.Options{}.With(world.Fails500), func(_ *testing.T, w *world.World) {
			w.Script("failed", world.Reply{Status: 500})
			w.Script("slow", world.Reply{Delay: 4 * time.Second})
			r := w.Start("first", "ORDERING="+ordering, world.RetryUnknown,
				"FORWARD_CONCURRENCY=1", "PREFETCH=100", "FORWARD_TIMEOUT=5s", "RETRY_BACKOFF=5s")
			for _, ids := range [][]string{retrying, {"slow", "slow"}, world.IDs("backlog", 90)} {
				w.Publish(ids...)
				time.Sleep(100 * time.Millisecond)
			}
			waiting := len(retrying) + 91
			r.Terminate()
			w.Until(time.Second)
			r.WantMetric(story.ReturnedToTheQueue, float64(waiting))
			r.WantMetric("rabbitonce_waiting", 0)
			w.WantDuration("the end", r.Wait(), "4.1s..4.2s")
			w.WantDone("slow")
			w.WantQueue(world.Queue, waiting, 0)
			w.WantRecord("backlog-0", 0)
		})
	}
}

func TestAShutdownReturnsAMessageThatWaitsForTheStore(t *testing.T) {
	world.Run(t, world.Options{}, func(_ *testing.T, w *world.World) {
		r := w.Start("first")
		w.Until(time.Second)
		w.SetStoreDown(true)
		w.Publish("a")
		w.Until(2 * time.Second)
		r.WantMetric("rabbitonce_waiting", 1)
		r.Stop()
		w.WantRequests()
		w.WantQueue(world.Queue, 1, 0)
	})
}

// Of a grace of 9 seconds, the last 3 are for recording and closing.
func TestTheEndOfTheGraceWaitsForNoSilentStore(t *testing.T) {
	world.Run(t, world.Options{}, func(_ *testing.T, w *world.World) {
		w.Script("a", world.Reply{Delay: 5500 * time.Millisecond}) // the second try to record it has just begun at 7 s
		r := w.Start("first", "SHUTDOWN_GRACE=9s")
		w.Publish("a")
		w.Until(time.Second)
		w.SetStore(world.StoreHangs)
		r.Terminate()
		w.Until(7100 * time.Millisecond)
		w.WantSettled()
	})
}

// The next consumer would publish the dead letter again. After a lost session no ack can be sent, so there is nothing to wait for.
func TestADrainWaitsTwoSecondsForTheConfirmOfADeadLetter(t *testing.T) {
	terminate := func(_ *world.World, r *world.Replica) { r.Terminate() }
	for name, c := range map[string]struct {
		drain          func(*world.World, *world.Replica)
		confirm        time.Duration
		outcome, after string
	}{
		"shutdown":           {terminate, time.Second, "dead_letter", "1s"},
		"shutdown, too late": {terminate, time.Minute, "returned", "2.5s"},
		"pause":              {func(_ *world.World, r *world.Replica) { r.SetPaused(true) }, time.Second, "dead_letter", "1s"},
		"session lost":       {func(w *world.World, r *world.Replica) { w.Net.Legs(r.Name, world.BrokerAddress)[0].Cut() }, time.Second, "returned", "500ms"},
	} {
		t.Run(name, func(t *testing.T) {
			var confirms story.ConfirmDelay
			world.Run(t, confirms.Options(), func(_ *testing.T, w *world.World) {
				w.Handle(world.Always(world.Reply{Status: 400}))
				r := w.Start("first", "LOG_LEVEL=debug")
				w.Publish("declares the dead-letter queue")
				w.Until(10 * time.Second)
				confirms.Set(c.confirm)
				w.PublishTo(world.Queue, world.Message("a"))
				time.Sleep(500 * time.Millisecond)
				c.drain(w, r)
				time.Sleep(5 * time.Second)
				first := w.Logged("settled", "id=a")[0]
				w.Want("outcome", first.Fields["fate"], c.outcome)
				w.WantDuration("settled", first.At.Sub(w.Requests("a")[0].At), c.after)
			})
		})
	}
}
