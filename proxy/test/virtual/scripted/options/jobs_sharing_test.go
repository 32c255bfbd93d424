package options

import (
	"slices"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

const returnedDeliveries = `rabbitonce_deliveries_total{outcome="returned"}`

// A delivery limit of 0 drops a message at its first return.
func TestAnIdleReplicaGetsWaitingWork(t *testing.T) {
	options := story.WithOneJobSlot
	options.Arguments = amqp.Table{"x-delivery-limit": int64(0)}
	world.Run(t, options, func(t *testing.T, w *world.World) {
		w.Handle(world.Always(world.Accept))
		busy := w.Start("busy")
		w.Publish("long")
		w.AwaitRequest("long", 1)

		w.Publish(world.IDs("short", 6)...)
		w.Until(time.Minute)
		w.WantQueue(world.Queue, 0, 6)
		joined := w.Start("joined")
		for n := 2; n <= 7; n++ {
			idle := time.Now()
			w.Await("the next job", func() bool { return len(w.Requests()) == n })
			w.WantDuration("the idle time", time.Since(idle), "0s..4s")
			time.Sleep(20 * time.Second)
			w.JobOf(w.Requests()[n-1]).WantReport("done", 204)
		}
		w.Job("long", 1).WantReport("done", 204)
		time.Sleep(11 * time.Second)
		w.Want("returns", busy.Metric(returnedDeliveries)+joined.Metric(returnedDeliveries), 0.0)
		w.Want("requests", len(w.Requests()), 7)
		story.WantJobsSettled(w)
	})
}

func TestAJobThatEndsAtAnotherReplicaHoldsUpNeitherSlotNorDrain(t *testing.T) {
	world.Run(t, story.WithJobs, func(t *testing.T, w *world.World) {
		w.Handle(world.Always(world.Accept))
		owner := w.Start("owner", "FORWARD_WORK_CONCURRENCY=2")
		w.Publish("a", "b")
		w.Until(time.Second)
		w.Publish("c")
		other := w.Start("other")
		other.SetPaused(true)
		w.Until(61500 * time.Millisecond)
		w.Job("a", 1).Via(other).WantReport("done", 204)
		w.Until(71500 * time.Millisecond)
		w.WantDuration("the next job", w.Requests("c")[0].At.Sub(w.Began), "1m1.5s..1m2.5s")
		w.Job("b", 1).Via(other).WantReport("done", 204)
		time.AfterFunc(11*time.Second, func() { w.Job("c", 1).Via(other).WantReport("done", 204) })
		owner.WantAdmin("POST /drain", 200)
		w.WantDuration("the end of the drain", w.Elapsed(), "1m22.5s..1m23.5s")
	})
}

func TestWaitingWorkStaysUnlessAnotherReplicaCanStartIt(t *testing.T) {
	for name, c := range map[string]struct {
		arguments amqp.Table
		prepare   func(*world.World, *world.Replica)
	}{
		"paused":              {nil, func(_ *world.World, r *world.Replica) { r.SetPaused(true) }},
		"without its service": {nil, func(w *world.World, _ *world.Replica) { w.SetDown("other:8080", true) }},
		"standing by":         {amqp.Table{"x-single-active-consumer": true}, func(*world.World, *world.Replica) {}},
	} {
		options := story.WithOneJobSlot
		options.Arguments = c.arguments
		world.RunCase(t, name, options, func(t *testing.T, w *world.World) {
			w.Handle(world.Always(world.Accept))
			w.ServeServiceAt("other:8080")
			busy := w.Start("busy")
			w.Publish("a", "b", "c")
			w.Until(time.Minute)
			c.prepare(w, w.Start("other", "FORWARD_URL=http://other:8080/"))
			w.Until(5 * time.Minute)
			w.Want("jobs", len(w.Requests()), 1)
			busy.WantMetric(story.MovedToWaitQueues, 1)
		})
	}
}

func TestARetryIsNotHiddenBehindOtherMessagesOfTheWorkQueue(t *testing.T) {
	for name, c := range map[string]struct {
		duplicates int
		want       string
	}{"a few": {9, "0.8s..1s"}, "more than its prefetch": {150, "0.8s..30s"}} {
		world.RunCase(t, name, story.WithJobs, func(t *testing.T, w *world.World) {
			w.Handle(world.AcceptFirst)
			w.Start("first", "FORWARD_WORK_CONCURRENCY=2", "LOG_LEVEL=info")
			w.Publish(slices.Repeat([]string{"running"}, 1+c.duplicates)...)
			w.Until(30 * time.Second)
			w.Publish("fails")
			w.Until(time.Minute)
			w.Job("fails", 1).WantReport("fail", 204)
			w.WantDuration("the retry", w.AwaitRequest("fails", 2).At.Sub(w.Began)-time.Minute, c.want)
		})
	}
}

// A service with long work defers a request without Delivery-Report, as the manual says.
func TestMessagesThatCannotBecomeJobsDoNotStallTheQueue(t *testing.T) {
	for _, setting := range []string{"DEDUP_ON_MISSING_ID=forward", "DEDUP_MODE=observe"} {
		world.RunCase(t, setting, world.Options{}, func(t *testing.T, w *world.World) {
			w.Script("", story.DeferredBy(600))
			w.Start("first", world.LongWork, setting, "PREFETCH=16", "RETRY_MAX_AGE=13h")
			w.Until(time.Second)
			w.Publish(append(make([]string, 16), "a")...)
			w.Until(9 * time.Minute)
			w.WantLogged(1, "are sent without Delivery-Report", "level=WARN")
			w.Want("requests of a", len(w.Requests("a")), 1)
			w.Want("requests without an ID, before Retry-After is over", len(w.Requests("")), 16)
			w.Until(15 * time.Minute)
			w.Want("requests without an ID", len(w.Requests("")), 32)
			w.Want("the last attempt", w.Requests("")[len(w.Requests(""))-1].Attempt, 2)
		})
	}
}
