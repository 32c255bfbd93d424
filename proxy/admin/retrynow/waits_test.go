package retrynow_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/world"
)

// Only the latest outcome decides, wherever the message waits.
func TestWhichWaitsEnd(t *testing.T) {
	places := map[string][]string{"in a wait queue": nil, "in an ordered queue": {"ORDERING=queue"}}
	cases := []struct {
		name    string
		replies []world.Reply
		wait    string // the last; after an unknown outcome, up to a step beyond the deadline
	}{
		{"a failure", []world.Reply{failed}, "0s..15s"},
		{"a deferral", []world.Reply{deferred}, "0s..15s"},
		{"a failure after a Retry-After", []world.Reply{scheduled, failed}, "0s..15s"},
		{"a failure after an unknown outcome", []world.Reply{unknown, failed}, "0s..15s"},
		{"a Retry-After", []world.Reply{scheduled}, "20m..20m5s"},
		{"a Retry-After after a deferral", []world.Reply{deferred, scheduled}, "20m..20m5s"},
		{"an unknown outcome", []world.Reply{unknown}, "8m..11m10s"},
		{"an unknown outcome after a deferral", []world.Reply{deferred, unknown}, "8m..11m10s"},
	}

	for place, settings := range places {
		for _, c := range cases {
			world.RunCase(t, c.name+" "+place, withLongWaits(settings...).With(world.RetryUnknown), func(t *testing.T, w *world.World) {
				w.Start("replica")
				w.Script("a", append(c.replies, succeeded)...)
				w.Publish("a")
				for len(w.Requests()) < len(c.replies) {
					time.Sleep(time.Second)
				}
				time.Sleep(5 * time.Second)

				retryNow(t, w)
				time.Sleep(21 * time.Minute)

				w.Want("requests", len(w.Requests()), len(c.replies)+1)
				w.WantDuration("the last wait", lastWait(w, "a"), c.wait)
				w.WantFinished()

				for name := range w.Requests()[len(c.replies)].Header {
					if strings.Contains(strings.ToLower(name), "parked") {
						t.Errorf("the service got the header %s", name)
					}
				}
			})
		}
	}
}

func TestAnOrderedQueueKeepsItsOrder(t *testing.T) {
	world.Run(t, withLongWaits("ORDERING=queue", world.RetryUnknown), func(t *testing.T, w *world.World) {
		w.Start("replica")
		failOnce(w, "a")
		w.Publish("b", "c")

		w.Want("report", counts(retryNow(t, w)), "replicas=1")
		time.Sleep(time.Second)
		w.WantDone("a", "b", "c")
	})
}

func TestAFailedJobIsRetriedAndARunningOneIsLeftAlone(t *testing.T) {
	world.Run(t, withLongWaits(world.LongWork), func(t *testing.T, w *world.World) {
		w.Start("replica")
		w.Handle(world.AcceptFirst)
		w.Publish("failing", "running")
		time.Sleep(10 * time.Second)
		w.Job("failing", 1).WantReport("fail", http.StatusNoContent)
		time.Sleep(10 * time.Second)

		retryNow(t, w)
		time.Sleep(5 * time.Second)
		w.WantRequests("failing #1 202", "failing #2 200", "running #1 202")

		w.Job("running", 1).WantReport("done", http.StatusNoContent)
		time.Sleep(10 * time.Second)
		w.WantFinished()
	})
}

func TestMessagesAreFoundByAnyID(t *testing.T) {
	for _, setting := range []string{"DEDUP_ID_FROM=hash", "DEDUP_ON_MISSING_ID=hash"} {
		world.RunCase(t, setting, withLongWaits(setting), func(t *testing.T, w *world.World) {
			w.Start("replica")
			w.Handle(world.Always(failed))
			w.PublishTo(world.Queue, world.Message(""))
			time.Sleep(10 * time.Second)
			w.Handle(nil)

			w.Want("report", counts(retryNow(t, w)), "forward=1 replicas=1")
			time.Sleep(time.Second)
			w.Want("requests", len(w.Requests()), 2)
			w.WantFinished()
		})
	}
}

// The store was down at its request, so only the message knows of the Retry-After.
func TestAMessageSentWithoutAClaimKeepsItsTime(t *testing.T) {
	world.Run(t, withLongWaits("DEDUP_ON_STORE_DOWN=forward", "PREFETCH=4", "FORWARD_CONCURRENCY=1"), func(t *testing.T, w *world.World) {
		ids := world.IDs("task", 4)
		w.Start("replica")
		time.Sleep(time.Second)
		w.SetStoreDown(true)
		for _, id := range ids {
			w.Script(id, scheduled, succeeded)
		}
		w.Publish(ids...)
		time.Sleep(20 * time.Second)
		w.SetStoreDown(false)
		time.Sleep(20 * time.Second)

		w.Want("report", counts(retryNow(t, w)), "others=2 replicas=1")
		time.Sleep(21 * time.Minute)
		for _, id := range ids {
			w.WantDuration("the wait of "+id, lastWait(w, id), "20m..20m5s")
		}
		w.WantFinished()
	})
}

func TestOneRunUsesOneAttemptOfAMessageWithDuplicates(t *testing.T) {
	options := withLongWaits()
	options.Latency = func(int) func() time.Duration { return func() time.Duration { return 50 * time.Millisecond } }

	world.Run(t, options, func(t *testing.T, w *world.World) {
		w.Start("replica")
		w.Script("a", failed)
		for range 20 {
			w.Publish("a")
		}
		time.Sleep(time.Minute)

		w.Want("report", counts(retryNow(t, w)), "forward=1 replicas=1")
		time.Sleep(time.Minute)
		w.WantRequests("a #1 500", "a #2 500")
	})
}
