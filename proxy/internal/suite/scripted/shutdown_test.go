package scripted

import (
	"net/http"
	"testing"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/internal/kit/world"
)

// Deliveries that were returned while the consumer still takes some would come back to it, and be returned twice.
func TestAShutdownFinishesRequestsAndReturnsTheRestOnce(t *testing.T) {
	for name, stop := range map[string]func(*world.Replica){
		"SIGTERM":    (*world.Replica).Terminate,
		"POST /quit": func(r *world.Replica) { r.WantAdmin("POST /quit", http.StatusOK) },
	} {
		t.Run(name, func(t *testing.T) {
			world.Run(t, world.Options{Environ: []string{"RETRY_MAX_ATTEMPTS=1", "PREFETCH=50"}}, func(t *testing.T, w *world.World) {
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
				w.Want("returns", mostReturns(w), 1)
				w.WantSettled()
			})
		})
	}
}

func TestARequestThatOutlastsTheGraceHasAnUnknownOutcome(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		w.Script("a", world.Reply{Hang: true}, world.Reply{})
		first := w.Start("first")
		w.Publish("a")
		time.Sleep(time.Second)
		first.Terminate()
		w.WantDuration("the end, 3 s before that of SHUTDOWN_GRACE", first.Wait(), "23s")
		w.WantLogged(1, "the outcome of a request is unknown: the service may have done the work", "id=a")
		w.WantRecord("a", dedup.StateWaiting)
		w.Start("second")
		time.Sleep(5 * time.Minute)
		w.WantRequests("a #1 unanswered", "a #2 flagged 200 +61s..90s")
		w.WantDeadLetters()
		w.WantSettled()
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
		first.Terminate()
		w.WantDuration("the end", first.Wait(), "3s")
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
		r.Terminate()
		w.WantDuration("the end", r.Wait(), "7s..10s")
		w.WantOnce("a", "b", "c")
		w.WantSettled()
	})
}
