package request

import (
	"net/http"
	"testing"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/deadletters/redrive"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

func TestAReplicaWaitsForWhatIsMissingAtItsStart(t *testing.T) {
	for name, c := range map[string]struct {
		part string
		set  func(w *world.World, missing bool)
	}{
		"service": {"service", func(w *world.World, missing bool) { w.SetDown(world.ServiceAddress, missing) }},
		"broker":  {"consumer", func(w *world.World, missing bool) { w.SetDown(world.BrokerAddress, missing) }},
		"store":   {"store", (*world.World).SetStoreDown},
	} {
		world.RunCase(t, name, world.Options{}, func(t *testing.T, w *world.World) {
			backlog := world.IDs("order", 30)
			w.Publish(backlog...)
			c.set(w, true)
			r := w.Start("first", "RETRY_MAX_ATTEMPTS=1")
			time.Sleep(10 * time.Minute)
			r.WantState("waiting", c.part)
			w.WantQueue(world.Queue, 30, 0)
			c.set(w, false)
			time.Sleep(7 * time.Second)
			r.WantState("consuming")
			w.WantOnce(backlog...)
			w.WantSettled()
		})
	}
}

func TestAReplicaWaitsForAQueueThatIsMissingOrDeleted(t *testing.T) {
	world.Run(t, world.Options{NoQueue: true}, func(t *testing.T, w *world.World) {
		r := w.Start("first")
		for _, ids := range [][]string{{"a"}, {"a", "b"}} { // the records outlive the queue
			w.Broker.Delete(world.Queue)
			time.Sleep(time.Minute)
			r.WantState("waiting", "consumer")
			w.Declare(world.Queue, nil)
			w.Publish(ids...)
			time.Sleep(7 * time.Second)
			r.WantState("consuming")
			w.WantOnce(ids...)
			w.WantSettled()
		}
	})
}

func TestAServiceThatStopsInGoodOrderCostsNoAttemptAndOneReturn(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		w.Handle(world.Always(world.Reply{Delay: 2 * time.Second, Header: map[string][]string{"Connection": {"close"}}}))
		r, backlog := w.Start("first", "RETRY_MAX_ATTEMPTS=1"), world.IDs("order", 30)
		time.Sleep(time.Second)
		w.Publish(backlog...)
		time.Sleep(time.Second)
		w.Net.Refuse(world.ServiceAddress, true) // the four requests in flight end at 3 s
		w.Until(7900 * time.Millisecond)
		r.WantState("waiting", "service")
		w.WantQueue(world.Queue, 10, 16)
		w.Until(8100 * time.Millisecond) // RETRY_HOLD is over
		w.WantQueue(world.Queue, 26, 0)
		time.Sleep(10 * time.Minute)
		tried := r.Metric(`rabbitonce_request_seconds_count{outcome="unreachable"}`)
		w.Want("requests tried in vain, at most one a slot", 0 < tried && tried <= 4, true)
		w.Net.Refuse(world.ServiceAddress, false)
		time.Sleep(time.Minute)
		w.WantOnce(backlog...)
		w.Want("returns", story.MostReturns(w), 1)
		w.WantSettled()
	})
}

func TestOnlyRequestsInFlightAreRepeatedWhenTheServiceCrashes(t *testing.T) {
	world.Run(t, world.Options{}.With(world.RetryUnknown), func(t *testing.T, w *world.World) {
		w.Handle(world.Always(world.Reply{Hang: true}))
		r := w.Start("first", "FORWARD_CONCURRENCY=2")
		w.Publish("a", "b")
		time.Sleep(time.Second)
		w.Publish("c", "d", "e")
		time.Sleep(time.Second)
		w.SetDown(world.ServiceAddress, true)
		time.Sleep(10 * time.Second)
		r.WantState("waiting", "service")
		w.Handle(nil)
		w.SetDown(world.ServiceAddress, false)
		time.Sleep(5 * time.Minute)
		w.WantRequests("a #1 unanswered", "a #2 flagged 200", "b #1 unanswered", "b #2 flagged 200", "c #1 200", "d #1 200", "e #1 200")
		w.WantFinished()
	})
}

// The outage is shorter than the lease.
func TestNothingIsSentOrAckedWhileTheStoreIsDown(t *testing.T) {
	for name, state := range map[string]world.StoreState{"refusing": world.StoreDown, "hanging": world.StoreHangs} {
		world.RunCase(t, name, world.Options{}, func(t *testing.T, w *world.World) {
			w.Script("a", world.Reply{Delay: 2 * time.Second})
			r := w.Start("first")
			w.Publish("a")
			time.Sleep(time.Second)
			w.SetStore(state)
			w.Publish("b")
			time.Sleep(20 * time.Second)
			w.WantOnce("a")
			w.WantQueue(world.Queue, 0, 2)
			r.WantState("waiting", "store")
			r.WantMetric("rabbitonce_waiting", 1)
			w.SetStore(world.StoreUp)
			time.Sleep(10 * time.Second)
			w.Publish("a", "b")
			time.Sleep(time.Second)
			w.WantOnce("a", "b")
			w.WantSettled()
		})
	}
}

func TestForwardingWithoutTheStoreIsFlaggedAndRecordedLater(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		r := w.Start("first", "DEDUP_ON_STORE_DOWN=forward")
		w.Publish("before")
		time.Sleep(time.Second)
		w.SetStoreDown(true)
		w.Publish("during")
		time.Sleep(time.Minute)
		r.WantState("waiting", "store")
		w.SetStoreDown(false)
		time.Sleep(10 * time.Second)
		r.WantState("consuming")
		w.WantRecord("during", dedup.StateDone)
		w.Publish("before", "during", "after")
		time.Sleep(time.Second)
		w.WantRequests("before #1 200", "during #1 flagged 200 @1s", "after #1 200")
		w.WantSettled()
	})
}

func TestOutagesHoldAnOrderedQueueBack(t *testing.T) {
	for name, set := range map[string]func(w *world.World, r *world.Replica, on bool){
		"pause":   func(_ *world.World, r *world.Replica, on bool) { r.SetPaused(on) },
		"service": func(w *world.World, _ *world.Replica, on bool) { w.SetDown(world.ServiceAddress, on) },
		"broker":  func(w *world.World, _ *world.Replica, on bool) { w.SetDown(world.BrokerAddress, on) },
		"store":   func(w *world.World, _ *world.Replica, on bool) { w.SetStoreDown(on) },
	} {
		world.RunCase(t, name, world.Options{Environ: []string{"ORDERING=queue", world.RetryUnknown}}, func(t *testing.T, w *world.World) {
			w.Script("retried", world.Reply{Status: 500}, world.Reply{})
			w.Script("rejected", world.Reply{Status: 400})
			r := w.Start("first")
			time.Sleep(time.Minute)
			set(w, r, true)
			time.Sleep(time.Second)
			w.Publish("retried", "rejected")
			time.Sleep(time.Minute)
			w.WantRequests()
			set(w, r, false)
			time.Sleep(2 * time.Minute)
			w.WantRequests("retried #1 500", "retried #2 200 +800ms..1s", "rejected #1 400")
			w.WantDeadLetters("rejected rejected")
			w.WantSettled()
			w.WantRecord("retried", dedup.StateDone)
			w.WantLogged(1, "", "level=WARN", "id=rejected")
			r.WantState("consuming")
			r.WantMetric(`rabbitonce_dead_letters_total{reason="rejected"}`, 1)
			r.WantAdmin("GET /queues/orders/messages/retried", http.StatusOK, `"done"`)
			if report, err := w.Redrive(redrive.Options{DryRun: true}); err != nil || report.LookedAt != 1 {
				t.Errorf("listing: %+v, %v", report, err)
			}
		})
	}
}
