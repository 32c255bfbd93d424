package simulation

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/world"
)

const (
	latenessMetric = "rabbitonce_lateness_seconds"
	waitingMetric  = "rabbitonce_wait_queue_messages"
	failedMetric   = `rabbitonce_request_results_total{result="failed"}`
)

var (
	serverError = world.Reply{Status: 500}
	noBrake     = world.Options{Environ: []string{"FORWARD_BRAKE_AFTER=0", world.Fails500}}
)

func wantLateness(w *world.World, r *world.Replica, want string) {
	w.WantDuration("lateness of "+r.Name, time.Duration(r.Metric(latenessMetric))*time.Second, want)
}

// startWithALateMessage lets "a" fail five times. Its sixth attempt, at about 12m40s, succeeds. It returns at 6m.
func startWithALateMessage(w *world.World) *world.Replica {
	w.Script("a", serverError, serverError, serverError, serverError, serverError, world.Reply{})
	first := w.Start("first")
	w.Publish("a")

	w.Until(6 * time.Minute)
	wantLateness(w, first, "5m58s..6m")
	first.WantMetric(waitingMetric, 1)
	w.WantLogged(1, "work is late", "level=WARN")
	w.WantText("the log", w.Logged("work is late")[0].String(), "rabbitonce inspect orders lists", "RabbitonceWorkLate.md")
	return first
}

func TestLatenessEndsWithItsCause(t *testing.T) {
	for name, end := range map[string]func(*world.World, *world.Replica){
		"the replica finishes the message": func(w *world.World, _ *world.Replica) { w.AwaitRequest("a", 6) },
		"another replica finishes it": func(w *world.World, first *world.Replica) {
			first.SetPaused(true)
			w.Start("second")
			w.Want("replica", w.AwaitRequest("a", 6).Replica, "second")
			time.Sleep(10 * time.Second)
		},
		"its duplicate finishes elsewhere, long before it returns": func(w *world.World, first *world.Replica) {
			first.SetPaused(true)
			w.Start("second", "DEDUP_MODE=observe")
			w.Publish("a")
			time.Sleep(10 * time.Second)
		},
		"an operator purges the wait queues": func(w *world.World, first *world.Replica) {
			second := w.Start("second")
			time.Sleep(15 * time.Second)
			w.Want("purged", purgeWaitQueues(w), []string{"a"})

			time.Sleep(40 * time.Second)
			wantLateness(w, second, "0s")
			first.WantMetric(waitingMetric, 0)
		},
	} {
		world.RunCase(t, name, noBrake, func(_ *testing.T, w *world.World) {
			first := startWithALateMessage(w)
			end(w, first)
			time.Sleep(time.Second)
			wantLateness(w, first, "0s")

			time.Sleep(2 * time.Minute)
			wantLateness(w, first, "0s")
			w.WantLogged(1, "a notice has ended", "notice=late", "by=first")
		})
	}
}

func TestNoWarningOutlastsARetryThatAnotherReplicaHasFinished(t *testing.T) {
	world.Run(t, noBrake, func(_ *testing.T, w *world.World) {
		first := startWithALateMessage(w)
		w.Start("second", "DEDUP_MODE=observe") // sends a duplicate at once
		first.SetPaused(true)
		w.Publish("a")
		time.Sleep(10 * time.Second)
		first.SetPaused(false)

		time.Sleep(2 * time.Minute)
		w.Want("warnings", warningsOf(first), []string(nil))
	})
}

func TestLatenessOutlastsItsReplica(t *testing.T) {
	for name, replace := range map[string]func(*world.World, *world.Replica) *world.Replica{
		"a restart": func(_ *world.World, first *world.Replica) *world.Replica {
			first.Stop()
			return first.StartAgain()
		},
		"a crash": func(w *world.World, first *world.Replica) *world.Replica {
			first.Kill()
			return w.Start("second")
		},
	} {
		world.RunCase(t, name, noBrake, func(_ *testing.T, w *world.World) {
			next := replace(w, startWithALateMessage(w))

			w.Until(6*time.Minute + 15*time.Second)
			wantLateness(w, next, "6m13s..6m15s")
			next.WantMetric(waitingMetric, 1)
			w.Want("warnings", warningsOf(next), []string{"late"})
		})
	}

	world.RunCase(t, "a stop just after the move", noBrake, func(_ *testing.T, w *world.World) {
		w.Script("a", serverError)
		first := w.Start("first", "RETRY_BACKOFF=10m")
		w.Publish("a")
		time.Sleep(5 * time.Second)
		first.Stop()
		next := first.StartAgain("RETRY_BACKOFF=10m")

		w.Until(6 * time.Minute)
		wantLateness(w, next, "5m58s..6m")
	})
}

func TestARetryBehindABacklogStaysLate(t *testing.T) {
	world.Run(t, noBrake, func(_ *testing.T, w *world.World) {
		first := startWithALateMessage(w)
		w.Handle(world.Always(world.Reply{Delay: 20 * time.Second}))
		w.Publish(world.IDs("slow", 200)...) // more than 16 minutes of work

		w.Until(20 * time.Minute)
		w.Want("requests", len(w.Requests("a")), 5)
		wantLateness(w, first, "19m58s..20m")
	})
}

func TestTheOldestOfManyMessagesIsLate(t *testing.T) {
	world.Run(t, noBrake, func(_ *testing.T, w *world.World) {
		w.Handle(world.Always(serverError))
		first := w.Start("first", "RETRY_BACKOFF=10m")
		w.Publish("oldest")
		time.Sleep(10 * time.Second)
		w.Publish(world.IDs("bad", 400)...)

		w.Until(6 * time.Minute)
		wantLateness(w, first, "5m58s..6m")
		first.WantMetric("rabbitonce_late_messages", 10)
		first.WantMetric(waitingMetric, 401)
	})
}

// The broker logs each count of a missing queue as an error.
func TestOnlyWaitQueuesInUseAreCounted(t *testing.T) {
	world.Run(t, noBrake, func(_ *testing.T, w *world.World) {
		w.Script("a", serverError)
		first := w.Start("first", "RETRY_BACKOFF=10m,20m")
		w.Publish("a")
		time.Sleep(5 * time.Second)

		aboutWaitQueues := func() []string {
			return slices.DeleteFunc(w.Broker.Refusals(), func(text string) bool { return !strings.Contains(text, ".wait.") })
		}
		before := aboutWaitQueues()

		for range 20 {
			_, queues := first.PageSnapshots()
			w.Want("messages in wait queues", queues[0].InWaitQueues, 1)
			time.Sleep(10 * time.Second)
		}
		w.Want("refusals", aboutWaitQueues(), before)
	})
}

func TestLatenessIsSeenWithEveryFeature(t *testing.T) {
	const retry = " " + world.RetryUnknown

	for _, setting := range []string{"FORWARD_BATCH=10" + retry, world.LongWork, "ORDERING=queue" + retry, "DEDUP_MODE=observe"} {
		options := world.Options{Environ: strings.Fields(setting), Arguments: map[string]any{"x-single-active-consumer": true}}

		world.RunCase(t, setting, options, func(_ *testing.T, w *world.World) {
			w.Handle(world.Always(world.Reply{Status: 429}))
			first := w.Start("first")
			w.Publish("a")

			w.Until(6 * time.Minute)
			wantLateness(w, first, "5m57s..6m")
		})
	}

	world.RunCase(t, "no ID", world.Options{}, func(_ *testing.T, w *world.World) {
		w.Handle(world.Always(world.Reply{Status: 429}))
		first := w.Start("first", "DEDUP_ON_MISSING_ID=forward")
		w.PublishTo(world.Queue, world.Message(""))

		w.Until(6 * time.Minute)
		wantLateness(w, first, "5m57s..6m")

		w.Handle(nil)
		time.Sleep(time.Minute)
		wantLateness(w, first, "0s")
	})
}

func TestATaskIsNeitherLateNorAFailure(t *testing.T) {
	const due = 2*time.Hour + 10*time.Minute // the service is asked again each hour

	world.Run(t, world.Options{}, func(_ *testing.T, w *world.World) {
		w.Handle(func(world.Request) world.Reply {
			if w.Elapsed() < due {
				return askToWait(due - w.Elapsed())
			}
			return world.Reply{}
		})
		replicas := []*world.Replica{w.Start("first"), w.Start("second")}
		time.Sleep(time.Second)
		w.Publish(append(world.IDs("task", 12), "task-0")...)

		for w.Elapsed() < due+2*time.Minute {
			time.Sleep(110 * time.Second)
			for _, r := range replicas {
				wantLateness(w, r, "0s..10s")
				r.WantMetric(failedMetric, 0)
			}
		}
		w.WantSettled()
		w.WantLogged(0, "work is late")
	})
}

func TestARateLimitIsLateAndFails(t *testing.T) {
	world.Run(t, world.Options{}, func(_ *testing.T, w *world.World) {
		w.Handle(world.Always(askToWait(time.Minute)))
		first := w.Start("first")
		w.Publish(world.IDs("limited", 12)...)

		w.Until(50 * time.Second)
		wantLateness(w, first, "0s")
		first.WantMetric(failedMetric, 0)

		w.Until(7 * time.Minute)
		wantLateness(w, first, "5m55s..6m")
		first.WantMetric("rabbitonce_success_ratio", 0)
		w.Want("warnings", warningsOf(first), []string{"failing", "late"})
	})
}

func TestAJobIsLateOnlyWhileItWaitsForARetry(t *testing.T) {
	options := world.Options{Environ: []string{world.LongWork, "RETRY_BACKOFF=10m"}}

	world.Run(t, options, func(_ *testing.T, w *world.World) {
		w.Handle(world.Always(world.Accept))
		replicas := []*world.Replica{w.Start("first"), w.Start("second")}
		lateness := func() time.Duration {
			return time.Duration(max(replicas[0].Metric(latenessMetric), replicas[1].Metric(latenessMetric))) * time.Second
		}
		workOnTime := func(job world.Job) {
			for range 20 {
				time.Sleep(20 * time.Second)
				job.WantReport("working", 204)
				w.WantDuration("lateness", lateness(), "0s")
			}
		}
		w.Publish("a", "a")

		job := w.Job("a", 1)
		workOnTime(job)
		job.WantReport("fail", 204)

		w.Until(9 * time.Minute)
		w.WantDuration("lateness", lateness(), "8m55s..9m")

		workOnTime(w.Job("a", 2))
	})
}

func TestTheWarningThatMostRequestsFail(t *testing.T) {
	for name, c := range map[string]struct {
		failure  world.Reply
		badOfTen int
		warns    bool
	}{
		"most fail":         {serverError, 8, true},
		"most are deferred": {world.Reply{Status: 503}, 8, true},
		"most are rejected": {world.Reply{Status: 422}, 8, true},
		"some are rejected": {world.Reply{Status: 422}, 4, false},
		"most are tasks":    {askToWait(time.Hour), 8, false},
	} {
		world.RunCase(t, name, noBrake, func(_ *testing.T, w *world.World) {
			const repair = 3 * time.Minute
			first := w.Start("first")
			publishUntil := func(end time.Duration) {
				for i := 0; w.Elapsed() < end; i++ {
					w.Publish(fmt.Sprint(i%10 >= 10-c.badOfTen, "-", w.Elapsed()))
					time.Sleep(2 * time.Second)
				}
			}
			w.Handle(func(r world.Request) world.Reply {
				if strings.HasPrefix(r.ID, "true") && w.Elapsed() < repair {
					return c.failure
				}
				return world.Reply{}
			})

			publishUntil(repair)
			w.Want("the notice", slices.Contains(warningsOf(first), "failing"), c.warns)
			w.Want("the log", len(w.Logged("most requests fail", "level=WARN")) == 1, c.warns)

			publishUntil(repair + time.Minute)
			w.Want("the notice after the repair", slices.Contains(warningsOf(first), "failing"), false)
		})
	}
}

// The notice stays through long pauses between retries, and ends when no message is left.
func TestMostRequestsFailOnAQuietQueue(t *testing.T) {
	world.Run(t, noBrake, func(_ *testing.T, w *world.World) {
		first := w.Start("first", "RETRY_BACKOFF=3m")
		for _, id := range world.IDs("bad", 30) {
			w.Script(id, serverError)
			w.Publish(id)
		}

		w.Until(2 * time.Minute)
		w.Publish(world.IDs("good", 4)...)
		time.Sleep(time.Second)
		w.Want("warnings", warningsOf(first), []string{"failing"})

		purgeWaitQueues(w)
		time.Sleep(45 * time.Second)
		w.Want("warnings after the purge", warningsOf(first), []string(nil))
	})
}

func TestSlowFailuresAreNamed(t *testing.T) {
	for name, c := range map[string]struct {
		everyTenth world.Reply
		named      bool
	}{
		"hanging":        {world.Reply{Hang: true}, true},
		"failing late":   {world.Reply{Status: 500, Delay: 30 * time.Second}, true},
		"slow successes": {world.Reply{Delay: 30 * time.Second}, false},
	} {
		world.RunCase(t, name, world.Options{}, func(_ *testing.T, w *world.World) {
			first := w.Start("first")
			for i, id := range world.IDs("m", 480) {
				if i%10 == 9 {
					w.Script(id, c.everyTenth)
				}
				w.Publish(id)
				time.Sleep(500 * time.Millisecond)
			}

			warnings := warningsOf(first)
			isNamed := slices.Contains(warnings, "slow-failures") || slices.Contains(warnings, "hanging")
			w.Want(fmt.Sprint("named among ", warnings), isNamed, c.named)
		})
	}
}
