package options

import (
	"fmt"
	"slices"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/broker/republish"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

func TestJobSurvivesARestart(t *testing.T) {
	for name, c := range map[string]struct {
		reply  world.Reply
		at     time.Duration
		answer string
	}{
		"before the answer":   {world.Reply{Hang: true}, time.Second, "unanswered"},
		"in the source queue": {world.Accept, time.Second, "202"},
		"in the work queue":   {world.Accept, time.Minute, "202"},
	} {
		world.RunCase(t, name, story.WithJobs, func(t *testing.T, w *world.World) {
			w.Script("a", c.reply, world.Reply{})
			killed := w.Start("killed")
			w.Publish("a")
			w.Until(c.at)
			killed.Kill()
			r := w.Start("second")
			w.Until(6 * time.Minute)
			w.Job("a", 1).Via(r).WantReport("working", 204)
			r.WantMetric(`rabbitonce_jobs`, 1)
			w.Until(10 * time.Minute)
			w.Job("a", 1).Via(r).WantReport("fail", 204) // the retry shows that the message still exists
			time.Sleep(2 * time.Second)
			w.WantRequests("a #1 "+c.answer, "a #2 200 @10m0.8s..10m1s")
			story.WantJobsSettled(w)
		})
	}
}

func TestJobsSurviveALostAnswer(t *testing.T) {
	world.Run(t, story.WithJobs, func(t *testing.T, w *world.World) {
		replies := map[string]world.Reply{"closed": {Drop: true}, "timeout": {Hang: true}, "502": {Status: 502}, "504": {Status: 504}}
		r := w.Start("first")
		for id, reply := range replies {
			w.Script(id, reply)
			w.Publish(id)
		}
		w.Until(6 * time.Minute)
		r.WantMetric(`rabbitonce_jobs`, 4)
		for id := range replies {
			w.Job(id, 1).WantReport("working", 204)
			w.Job(id, 1).WantReport("done", 204)
		}
		time.Sleep(time.Second)
		w.WantRequests("closed #1 unanswered", "timeout #1 unanswered", "502 #1 502", "504 #1 504")
		r.WantMetric(`rabbitonce_deliveries_total{outcome="done"}`, 4)
		story.WantJobsSettled(w)
	})
}

func TestJobsSurviveAStoreOutageUnlessTheirRecordIsLost(t *testing.T) {
	world.Run(t, story.WithJobs.With(world.RetryUnknown), func(t *testing.T, w *world.World) {
		w.Handle(world.AcceptFirst)
		r := w.Start("first")
		w.Publish("kept", "lost")
		w.Until(time.Minute)
		w.SetStoreDown(true)
		w.Job("kept", 1).WantReport("done", 503)
		w.Until(2 * time.Minute)
		w.SetStoreDown(false)
		w.Job("kept", 1).WantReport("done", 204)
		w.Until(3*time.Minute - time.Second)
		r.WantAdmin("DELETE /queues/orders/messages/lost?force=true", 200)
		w.Until(10 * time.Minute)
		w.WantRequests("kept #1 202", "lost #1 202", "lost #2 flagged 200 @9m1s")
		story.WantJobsSettled(w)
	})
}

func TestJobOfAStoppedServiceFreesItsSlotAndIsRepeatedAfterItsSilence(t *testing.T) {
	world.Run(t, story.WithJobs.With(world.RetryUnknown), func(t *testing.T, w *world.World) {
		w.Script("a", world.Accept, world.Reply{})
		r := w.Start("first")
		w.Publish("a")
		w.Until(time.Minute)
		w.SetDown(world.ServiceAddress, true)
		w.Publish("b") // finds the service unreachable
		w.Until(2 * time.Minute)
		r.WantMetric(`rabbitonce_job_seconds_count{outcome="lost"}`, 1)
		w.WantQueue(story.WorkQueue, 1, 0) // for a replica that can repeat it
		w.SetDown(world.ServiceAddress, false)
		w.Until(7 * time.Minute)
		w.WantRequests("a #1 202", "a #2 flagged 200 @6m1s", "b #1 200 @2m..2m6s")
		story.WantJobsSettled(w)
	})
}

// A lookup must not wait for the slot of the job that it asks about, and the job keeps that slot while the service says 409.
func TestSilentJobIsLookedUp(t *testing.T) {
	for last, want := range map[int]string{200: "[a #1 202]", 404: "[a #1 202 a #2 200]", 409: "[a #1 202]"} {
		world.RunCase(t, fmt.Sprint(last), story.WithJobs, func(t *testing.T, w *world.World) {
			w.Script("a", world.Accept, world.Reply{})
			w.ScriptLookup("a", world.Reply{Status: 409})
			w.Start("first", "FORWARD_ON_UNKNOWN=lookup", "FORWARD_LOOKUP_URL="+world.LookupURL, "FORWARD_WORK_CONCURRENCY=1", "RETRY_BACKOFF=30s")
			w.Publish("a")
			w.Until(time.Second)
			w.Publish("b")
			w.Until(15 * time.Minute)
			w.Want("lookups are repeated", len(w.Logged("looked up", "finding=working")) > 6, true)
			w.Want("requests of b", len(w.Requests("b")), 0)
			if w.ScriptLookup("a", world.Reply{Status: last}); last == 409 {
				w.Job("a", 1).WantReport("working", 204)
				w.Job("a", 1).WantReport("done", 204)
			}
			w.Until(17 * time.Minute)
			w.Want("requests", fmt.Sprint(w.Requests("a"), w.Requests("b")), want+" [b #1 200]")
			story.WantJobsSettled(w)
		})
	}
}

func TestJobReportsDuringTheLastLookup(t *testing.T) {
	world.Run(t, story.WithJobs, func(t *testing.T, w *world.World) {
		w.Script("a", world.Accept)
		w.ScriptLookup("a", world.Reply{Status: 409, Delay: 3 * time.Second})
		w.Start("first", "FORWARD_ON_UNKNOWN=lookup", "FORWARD_LOOKUP_URL="+world.LookupURL, "FORWARD_WORK_MAX=5m", "RETRY_MAX_AGE=6m")
		w.Publish("a")
		w.Until(silentAt + time.Second)
		w.Job("a", 1).WantReport("fail", 503)
		time.Sleep(10 * time.Second)
		story.WantJobsSettled(w, "a unknown-outcome")
		w.Job("a", 1).WantReport("done", 204)
	})
}

func TestJobsFillTheirSlotsAndNoMore(t *testing.T) {
	world.Run(t, story.WithJobs, func(t *testing.T, w *world.World) {
		w.Handle(world.Always(world.Accept))
		r := w.Start("first", "FORWARD_WORK_CONCURRENCY=300", "LOG_LEVEL=info")
		all := world.IDs("job", 301)
		w.Publish(all...)
		w.Until(time.Minute)
		r.WantMetric(`rabbitonce_jobs`, 300)
		w.WantQueue(story.WorkQueue, 0, 300)
		for _, request := range w.Requests() {
			w.JobOf(request).WantReport("done", 204)
		}
		time.Sleep(time.Second)
		w.JobOf(w.Requests()[300]).WantReport("done", 204)
		time.Sleep(time.Second)
		w.Want("requests", len(w.Requests()), len(all))
		r.WantMetric(`rabbitonce_deliveries_total{outcome="done"}`, 301)
		story.WantJobsSettled(w)
	})
}

// Behind a backlog, the record of the success could expire before the job's message or its duplicate is settled.
func TestJobDoesNotQueueBehindTheBacklog(t *testing.T) {
	world.Run(t, story.WithJobs, func(t *testing.T, w *world.World) {
		w.Script("a", world.Accept)
		w.Handle(world.Always(world.Reply{Delay: 30 * time.Second}))
		r := w.Start("first", "FORWARD_WORK_CONCURRENCY=1", "PREFETCH=2", "FORWARD_CONCURRENCY=2")
		w.Publish("a")
		w.Until(time.Second)
		w.Publish(append([]string{"a"}, world.IDs("backlog", 20)...)...)
		w.Until(time.Minute)
		w.Job("a", 1).WantReport("done", 204)
		time.Sleep(time.Second)
		r.WantMetric(`rabbitonce_deliveries_total{outcome="done"}`, 1)
		r.WantMetric(`rabbitonce_deliveries_total{outcome="duplicate"}`, 1)
		w.Until(12 * time.Minute)
		w.Want("requests", len(w.Requests()), 21)
		story.WantJobsSettled(w)
	})
}

func TestJobHoldsUpADrainButNotAPause(t *testing.T) {
	world.Run(t, story.WithJobs, func(t *testing.T, w *world.World) {
		w.Script("a", world.Accept)
		r := w.Start("first")
		w.Publish("a")
		w.Until(time.Minute)
		r.SetPaused(true)
		undone := r.AdminAsync("POST /drain")
		time.Sleep(time.Second)
		w.WantLogged(1, "drained: no message")
		w.WantLogged(1, "the drain waits for running jobs")
		r.WantAdmin("POST /queues/orders/resume", 200)
		time.Sleep(time.Second)
		w.Want("the status of a drain that was resumed", undone().Status, 409)

		drain := r.AdminAsync("POST /drain")
		time.AfterFunc(time.Minute, func() { w.Job("a", 1).WantReport("working", 204) })
		time.AfterFunc(2*time.Minute, func() { w.Job("a", 1).WantReport("done", 204) })
		w.Want("the preStop hook's error", r.PreStop(t.Context()), nil)
		w.WantDuration("the end of the preStop hook", w.Elapsed(), "3m2s")
		time.Sleep(time.Second)
		w.Want("the status of the drain", drain().Status, 200)
		w.WantDuration("the end of the drain", drain().At.Sub(w.Began), "3m2s")
	})
}

func TestShutdownWaitsForRequestsButNotForJobs(t *testing.T) {
	world.Run(t, story.WithJobs, func(t *testing.T, w *world.World) {
		w.Handle(world.AcceptFirst)
		w.Script("request", world.Reply{Delay: 20 * time.Second})
		removed := w.Start("removed", "RETRY_HOLD=5m", "RETRY_MAX_ATTEMPTS=1")
		w.Publish("deferred", "running", "request")
		w.Until(5 * time.Second)
		removed.Terminate()
		w.Until(10 * time.Second)
		w.WantQueue(story.WorkQueue, 2, 0) // not requeued behind a backlog
		w.Job("deferred", 1).WantReport("defer", 204)
		w.WantDuration("the exit", removed.Wait(), "20s")
		r := w.Start("second", "RETRY_MAX_ATTEMPTS=1")
		w.Job("running", 1).Via(r).WantReport("done", 204)
		time.Sleep(5 * time.Second)
		w.WantRequests("request #1 200", "running #1 202", "deferred #1 202", "deferred #2 200 @20s..21.1s")
		story.WantJobsSettled(w)
	})
}

func TestJobsCountTowardsTheBrake(t *testing.T) {
	world.Run(t, story.WithJobs, func(t *testing.T, w *world.World) {
		const braked = `rabbitonce_queue_paused{why="brake"}`
		w.Handle(world.Always(world.Accept))
		r := w.Start("first", "FORWARD_BRAKE_AFTER=3")
		all := world.IDs("job", 6)
		w.Publish(all...)
		w.Until(time.Minute)
		r.WantMetric(`rabbitonce_jobs`, 6)
		r.WantMetric(braked, 0)
		for _, id := range all[1:] {
			w.Job(id, 1).WantReport("reject", 204)
		}
		time.Sleep(5 * time.Second)
		r.WantMetric(braked, 1)
		w.WantQueue(world.DeadLetterQueue, 5, 0)
		w.WantText("the page", story.StatusPageOf(r), "reports that its jobs do not succeed")
		w.Job(all[0], 1).WantReport("done", 204)
		r.WantMetric(braked, 0)
	})
}

// putIntoWorkQueue publishes the copy of a message that follows the job of this attempt; 0 is a duplicate.
func putIntoWorkQueue(w *world.World, id string, attempt int64) {
	m := world.Message(id)
	m.Headers = amqp.Table{republish.JobHeader: attempt}
	w.PublishTo("orders.work", m)
}

func TestALongWaitForAJobSlotEndsInAnotherQueue(t *testing.T) {
	world.Run(t, story.WithOneJobSlot, func(_ *testing.T, w *world.World) {
		w.Script("running", world.Accept)
		r := w.Start("first")
		w.Publish("running")
		w.Until(time.Minute)
		w.Publish("new")
		putIntoWorkQueue(w, "copy", 0)
		w.Until(11*time.Minute - time.Second)
		before := r.Metric(story.MovedToWaitQueues)
		w.Until(11*time.Minute + 5*time.Second)
		r.WantMetric(story.MovedToWaitQueues, before+2)
		w.Want("the wait queue", story.IDsInQueue(w, "orders.wait.30s"), []string{"new"})
		w.Want("the work queue", slices.Sorted(slices.Values(story.IDsInQueue(w, "orders.work"))), []string{"copy", "running"})
	})
}

func TestRetriesLeaveRoomInTheWorkQueue(t *testing.T) {
	world.Run(t, story.WithOneJobSlot, func(_ *testing.T, w *world.World) {
		w.Script("a", story.DeferredBy(3600))
		w.Start("first")
		w.Publish("a")
		w.Until(10 * time.Second)
		putIntoWorkQueue(w, "a", 0)
		putIntoWorkQueue(w, "a", 0)
		w.Until(time.Minute)
		w.WantQueue("orders.work", 0, 1)
		w.WantQueue("orders.wait.10m", 2, 0)
	})
}

func TestAJobWithoutARecordHasAnUnknownOutcome(t *testing.T) {
	for name, c := range map[string]struct {
		onUnknown             string
		attempt               int64
		requests, deadLetters []string
	}{
		"retry":       {"retry", 3, []string{"a #2 flagged 200"}, nil},
		"deadletter":  {"deadletter", 1, nil, []string{"a unknown-outcome"}},
		"a duplicate": {"deadletter", 0, []string{"a #1 200"}, nil},
	} {
		world.RunCase(t, name, world.Options{}, func(_ *testing.T, w *world.World) {
			w.Start("first", world.LongWork, "FORWARD_ON_UNKNOWN="+c.onUnknown)
			w.Until(10 * time.Second)
			putIntoWorkQueue(w, "a", c.attempt)
			w.Until(10 * time.Minute)
			w.WantRequests(c.requests...)
			w.WantDeadLetters(c.deadLetters...)
			w.Want("a record", w.Record("a").State != 0, true)
			w.WantSettled()
		})
	}
}
