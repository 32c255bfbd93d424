package broker

import (
	"fmt"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/fakebroker"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

// In these tests a message leaves a replica far more often than the queue's delivery limit allows returns.

// withDeliveryLimit runs a test for a broker that counts requeues, and one that does not. The service defers every message.
func withDeliveryLimit(t *testing.T, limit int, environ []string, test func(*testing.T, *world.World)) {
	t.Helper()
	for _, version := range []string{"3.10.8", "4.3.6"} {
		t.Run(version, func(t *testing.T) {
			options := world.Options{Environ: append(environ, "PREFETCH=40"), Broker: fakebroker.Options{Version: version}}
			world.Run(t, options, func(t *testing.T, w *world.World) {
				story.SetPolicy(w, story.Definition{"delivery-limit": limit}) // which a client cannot see
				w.Handle(world.Always(story.RetryAfter(503, "1")))
				test(t, w)
				w.WantFinished()
			})
		})
	}
}

// finishDeferred lets the service succeed. It wants the attempts of each ID numbered without a gap, and only the last one to succeed.
func finishDeferred(w *world.World, ids ...string) {
	w.Handle(nil)
	time.Sleep(2 * time.Minute)
	var want []string
	for _, id := range ids {
		n := len(w.Requests(id))
		for i := 1; i < n; i++ {
			want = append(want, fmt.Sprintf("%s #%d 503", id, i))
		}
		want = append(want, fmt.Sprintf("%s #%d 200", id, n))
	}
	w.WantRequests(want...)
}

// awaitHeld returns when a message waits in the replica, and no request is in flight.
func awaitHeld(w *world.World, r *world.Replica) {
	time.Sleep(100 * time.Millisecond)
	w.Await("a waiting message", func() bool {
		synctest.Wait()
		q := r.Status().Queues[0]
		return q.Waiting > 0 && q.InFlight == 0 || len(w.Broker.Drops()) > 0
	})
}

func TestRestartsStayWithinTheDeliveryLimit(t *testing.T) {
	for name, store := range map[string]world.StoreState{"with the store": world.StoreUp, "without": world.StoreDown} {
		t.Run(name, func(t *testing.T) {
			withDeliveryLimit(t, 5, nil, func(t *testing.T, w *world.World) {
				w.Publish("a", "b", "c")
				r := w.Start("replica")
				for _, name := range world.IDs("replica", 12) {
					awaitHeld(w, r)
					w.SetStore(store, r.Name)
					r.Stop()
					r = w.Start(name)
				}
				finishDeferred(w, "a", "b", "c")
			})
		})
	}
}

func TestPausesStayWithinTheDeliveryLimit(t *testing.T) {
	withDeliveryLimit(t, 3, nil, func(t *testing.T, w *world.World) {
		w.Publish("a", "b", "c")
		r := w.Start("first")
		for range 8 {
			awaitHeld(w, r)
			r.Admin(story.PauseAndWait)
			r.Admin(story.ResumeRequest)
		}
		finishDeferred(w, "a", "b", "c")
	})
}

func TestServiceOutagesStayWithinTheDeliveryLimit(t *testing.T) {
	const outages = 8
	withDeliveryLimit(t, 5, nil, func(t *testing.T, w *world.World) {
		w.Publish("a", "b", "c")
		r := w.Start("first")
		for range outages {
			awaitHeld(w, r)
			w.SetDown(world.ServiceAddress, true)
			time.Sleep(time.Minute)
			r.WantState("waiting", "paused")
			w.SetDown(world.ServiceAddress, false)
		}
		finishDeferred(w, "a", "b", "c")
		left := r.Metric(`rabbitonce_deliveries_total{outcome="returned"}`) + r.Metric(`rabbitonce_deliveries_total{outcome="parked"}`)
		w.Want("how often the messages left the replica", left, float64(3*outages))
	})
}

func TestCopiesOfAMessageInFlightStayWithinTheDeliveryLimit(t *testing.T) {
	withDeliveryLimit(t, 5, []string{"FORWARD_TIMEOUT=10m", "FORWARD_CONCURRENCY=40", "RETRY_BACKOFF=30s"}, func(t *testing.T, w *world.World) {
		w.Script("a", world.Reply{Delay: 9 * time.Minute})
		holder := w.Start("holder")
		w.Publish("a")
		time.Sleep(time.Second)
		holder.SetPaused(true) // so that it takes no copy
		w.Publish("a", "a")
		for _, name := range world.IDs("replica", 14) {
			r := w.Start(name, "RETRY_HOLD=1m")
			awaitHeld(w, r)
			r.Stop()
		}
		last := w.Start("last")
		w.Until(10 * time.Minute)
		if parked := last.Metric(`rabbitonce_deliveries_total{outcome="parked"}`); parked < 4 {
			t.Errorf("the copies went through a wait queue %v times", parked)
		}
		w.WantOnce("a")
	})
}

func TestRequestsCutOffAtShutdownStayWithinTheDeliveryLimit(t *testing.T) {
	environ := []string{"SHUTDOWN_GRACE=3s", "FORWARD_TIMEOUT=4s", "RETRY_BACKOFF=1s", "FORWARD_UNKNOWN_MAX=9", world.RetryUnknown}
	withDeliveryLimit(t, 3, environ, func(t *testing.T, w *world.World) {
		w.Handle(world.Always(world.Reply{Hang: true}))
		w.Publish("a")
		for i, name := range world.IDs("replica", 5) {
			r := w.Start(name)
			w.Await("a request", func() bool { return len(w.Requests()) > i })
			r.Stop()
		}
		w.Handle(nil)
		w.Start("last")
		time.Sleep(time.Minute)
		w.WantRequests(
			"a #1 unanswered", "a #2 flagged unanswered", "a #3 flagged unanswered", "a #4 flagged unanswered", "a #5 flagged unanswered",
			"a #6 flagged 200",
		)
	})
}

// A publisher, or a queue that dead-lettered the message before, can give the broker's own headers any shape.
func TestCountsInAPublishersHeadersAreOnlyPassedOn(t *testing.T) {
	const count, acquired, death = "x-delivery-count", "x-acquired-count", "x-death"
	type seen = map[string]string
	cases := []struct {
		headers amqp.Table
		seen    seen
	}{
		{nil, seen{count: "", death: ""}},
		{amqp.Table{count: int64(4), acquired: int64(9)}, seen{count: "4", acquired: "9"}},
		{amqp.Table{count: int32(3)}, seen{count: "3"}},
		{amqp.Table{count: int64(1e9), acquired: int64(1e9)}, seen{count: "1000000000"}},
		{amqp.Table{count: int64(-1e9)}, seen{count: "-1000000000"}},
		{amqp.Table{count: "very many", death: "often"}, seen{count: "very many", death: "often"}},
		{amqp.Table{count: true, acquired: nil}, seen{count: "true"}},
		{amqp.Table{count: []any{int32(1), amqp.Table{"n": int32(2)}}}, seen{count: `[1,{"n":2}]`}},
		{amqp.Table{death: []any{amqp.Table{"count": int64(99), "queue": "q"}}}, seen{death: `[{"count":99,"queue":"q"}]`}},
		{amqp.Table{death: amqp.Table{"count": "99"}, "x-first-death-queue": int32(1)}, seen{death: `{"count":"99"}`, "x-first-death-queue": "1"}},
		{amqp.Table{death: []any{"garbage", []byte{0, 0xff}, nil}}, nil},
	}
	for _, kind := range []string{"quorum", "classic"} {
		t.Run(kind, func(t *testing.T) {
			options := world.Options{Environ: []string{"PREFETCH=40"}, Arguments: amqp.Table{"x-queue-type": kind}}
			world.Run(t, options, func(t *testing.T, w *world.World) {
				story.SetPolicy(w, story.Definition{"delivery-limit": 5})
				w.Handle(world.Always(story.RetryAfter(503, "1")))
				ids := world.IDs("m", len(cases))
				for i, c := range cases {
					w.PublishTo(world.Queue, amqp.Publishing{MessageId: ids[i], Headers: c.headers})
				}
				r := w.Start("replica")
				time.Sleep(time.Second / 2)
				r.WantMetric(`rabbitonce_deliveries_total{outcome="parked"}`, 0)
				for i, c := range cases {
					for name, want := range c.seen {
						w.Want(name+" of case "+strconv.Itoa(i), w.Requests(ids[i])[0].Header.Get("RabbitMQ-Header-"+name), want)
					}
				}
				for _, name := range world.IDs("replica", 3) {
					awaitHeld(w, r)
					r.Stop()
					r = w.Start(name)
				}
				finishDeferred(w, ids...)
				w.WantFinished()
			})
		})
	}
}
