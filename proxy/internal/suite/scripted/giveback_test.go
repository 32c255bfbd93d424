package scripted

import (
	"testing"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/internal/kit/world"
)

const returnedToTheQueue = `rabbitonce_deliveries_total{outcome="returned"}`

func TestAShutdownGivesUpAllThatWaitsAndFinishesTheRequest(t *testing.T) {
	for ordering, retrying := range map[string][]string{"none": {"failed"}, "queue": nil} {
		t.Run(ordering, func(t *testing.T) {
			world.Run(t, world.Options{}, func(_ *testing.T, w *world.World) {
				w.Script("failed", world.Reply{Status: 500})
				w.Script("slow", world.Reply{Delay: 4 * time.Second})
				r := w.Start("first", "ORDERING="+ordering, "FORWARD_CONCURRENCY=1", "PREFETCH=100", "FORWARD_TIMEOUT=5s", "RETRY_BACKOFF=5s")
				for _, ids := range [][]string{retrying, {"slow", "slow"}, world.IDs("backlog", 90)} {
					w.Publish(ids...)
					time.Sleep(100 * time.Millisecond)
				}
				waiting := len(retrying) + 91
				r.Terminate()
				w.Until(time.Second)
				r.WantMetric(returnedToTheQueue, float64(waiting))
				r.WantMetric("rabbitonce_waiting", 0)
				w.WantDuration("the end", r.Wait(), "4.1s..4.2s")
				w.WantDone("slow")
				w.WantQueue(world.Queue, waiting, 0)
				w.WantRecord("backlog-0", 0)
			})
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
		r.Terminate()
		r.Wait()
		w.WantRequests()
		w.WantQueue(world.Queue, 1, 0)
	})
}

// Of a grace of 9 seconds, the last 3 are for recording and closing.
func TestTheEndOfTheGraceRecordsARequestAsUnknown(t *testing.T) {
	world.Run(t, world.Options{}, func(_ *testing.T, w *world.World) {
		w.Script("a", world.Reply{Hang: true})
		r := w.Start("first", "SHUTDOWN_GRACE=9s")
		w.Publish("a")
		w.Until(time.Second)
		r.Terminate()
		w.WantDuration("the end", r.Wait(), "7s")
		got := w.Record("a")
		w.Want("state, attempts and unknown outcomes", []any{got.State, got.Attempts, got.Unknown, got.EverUnknown}, []any{dedup.StateWaiting, 1, 1, true})
		w.WantQueue(world.Queue, 1, 0)
	})
}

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
			var confirms confirmDelay
			world.Run(t, confirms.options(), func(_ *testing.T, w *world.World) {
				w.Handle(world.Always(world.Reply{Status: 400}))
				r := w.Start("first", "LOG_LEVEL=debug")
				w.Publish("declares the dead-letter queue")
				w.Until(10 * time.Second)
				confirms.set(c.confirm)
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
