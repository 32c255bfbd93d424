package status

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

const (
	otherConsumerFound = "the queue has a consumer that is not a replica"
	queueNotMoving     = "the queue is not moving"
	queueFallsBehind   = "the queue is falling behind"
)

func TestALastingOtherConsumerIsReported(t *testing.T) {
	for name, options := range map[string]world.Options{
		"it shares the queue": {Environ: []string{world.SharedStore}},
		"AMQP hides it":       story.WithSingleActiveConsumer(world.SharedStore, story.WithManagement),
	} {
		world.RunCase(t, name, options, func(t *testing.T, w *world.World) {
			stop := w.StartOtherConsumer(0, world.Hangs)
			r := w.Start("first")

			w.Until(3 * time.Minute)
			w.WantLogged(0, otherConsumerFound)

			w.Until(4 * time.Minute)
			w.WantLogged(1, otherConsumerFound)
			w.WantText("the queue", r.Command("inspect", world.Queue).Stdout, "not a replica")
			w.WantText("a message", r.Command("inspect", world.Queue, "a").Stdout, "1 consumer(s) of the queue are not replicas")

			stop()
			time.Sleep(150 * time.Second)
			w.Want("other consumers", r.Status().Queues[0].Backlog.OtherConsumers, 0)
		})
	}
}

func TestAKilledReplicaHidesNoOtherConsumer(t *testing.T) {
	world.Run(t, world.Options{Environ: []string{world.SharedStore}}, func(t *testing.T, w *world.World) {
		w.StartOtherConsumer(0, world.Hangs)
		killed := w.Start("first")
		time.Sleep(15 * time.Second)

		killed.Kill()
		r := killed.StartAgain()
		time.Sleep(4 * time.Minute)

		w.Want("other consumers", r.Status().Queues[0].Backlog.OtherConsumers, 1)
		must.Contain(t, r.Command("inspect", world.Queue).Stdout, "not a replica")
	})
}

func TestKilledReplicasThatTheBrokerStillCountsAreNoOtherConsumers(t *testing.T) {
	world.Run(t, world.Options{Environ: []string{world.SharedStore}}, func(_ *testing.T, w *world.World) {
		w.Start("witness")

		r := w.Start("crashing")
		for range 8 {
			time.Sleep(45 * time.Second)

			r.Kill()
			stopCounting := w.StartOtherConsumer(1, world.Hangs)
			time.AfterFunc(90*time.Second, stopCounting)
			r = r.StartAgain()
		}

		time.Sleep(5 * time.Minute)
		w.WantLogged(0, otherConsumerFound)
	})
}

func TestAReplicaWithoutItsStoreIsNoOtherConsumer(t *testing.T) {
	for name, c := range map[string]struct{ settings, cutOff []string }{
		"all wait":     {cutOff: []string{"first", "second"}},
		"one waits":    {cutOff: []string{"second"}},
		"one forwards": {cutOff: []string{"second"}, settings: []string{"DEDUP_ON_STORE_DOWN=forward"}},
	} {
		world.RunCase(t, name, world.Options{Environ: []string{world.SharedStore}}, func(_ *testing.T, w *world.World) {
			w.Start("first", c.settings...)
			w.Start("second", c.settings...)
			time.Sleep(time.Minute)

			w.SetStore(world.StoreDown, c.cutOff...)
			time.Sleep(8 * time.Minute)

			w.SetStore(world.StoreUp, c.cutOff...)
			time.Sleep(4 * time.Minute)
			w.WantLogged(0, otherConsumerFound)
		})
	}
}

func TestObserveModeExpectsAnotherConsumer(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		w.StartOtherConsumer(1, time.Second)
		w.Start("first", "DEDUP_MODE=observe")

		time.Sleep(5 * time.Minute)
		w.WantLogged(0, otherConsumerFound)
	})
}

func TestInspectShowsTheBacklogAndItsTimeForAllReplicas(t *testing.T) {
	world.Run(t, world.Options{Environ: []string{"FORWARD_CONCURRENCY=1"}}, func(t *testing.T, w *world.World) {
		w.Handle(world.Always(world.Reply{Delay: 6 * time.Second}))
		r := w.Start("first")
		w.Start("second")
		time.Sleep(time.Second)

		ids := world.IDs("order", 208)
		w.Publish(ids...)
		time.Sleep(123 * time.Second)

		w.WantText("the queue", r.Command("inspect", world.Queue).Stdout, "160 message(s) ready in the broker, which will take about 8 min")
		w.WantText("a message", r.Command("inspect", world.Queue, ids[200]).Stdout, "may still be queued: 160 message(s)")
	})
}

func TestAReplicaThatSharesNoWorkCausesNoAlarm(t *testing.T) {
	world.Run(t, story.WithSingleActiveConsumer(), func(t *testing.T, w *world.World) {
		w.StartOtherConsumer(1, 40*time.Second)
		must.Succeed(t, w.Memos().Put(t.Context(), "members", "1 9", time.Hour))
		w.Start("standby")

		for _, id := range world.IDs("order", 150) { // the count never falls
			row := fmt.Sprintf("process name host 0.5.0 60000 false %d 0 consuming 0 1 1 0 0 0", time.Now().UnixMilli())
			must.Succeed(t, w.Memos().Put(t.Context(), "member:9", row, time.Hour))
			w.Publish(id)
			time.Sleep(5 * time.Second)
		}

		w.WantLogged(0, queueNotMoving)
		w.WantLogged(0, queueFallsBehind)
		w.WantLogged(0, otherConsumerFound)
	})
}

func TestGoodMessagesDoNotWaitForAProgramThatHangs(t *testing.T) {
	for _, quiet := range []time.Duration{10 * time.Second, 50 * time.Second, 5 * time.Minute} {
		world.RunCase(t, quiet.String(), world.Options{}.With(world.Fails500), func(t *testing.T, w *world.World) {
			w.Handle(world.Always(world.Reply{Status: http.StatusInternalServerError}))
			w.Script("good", world.Reply{})
			w.StartOtherConsumer(1, world.Hangs)
			w.Start("first")
			w.Publish(world.IDs("bad", 16)...)

			w.Await("the replica to yield", func() bool { return w.Broker.Consumers(world.Queue) == 1 && len(w.Requests()) > 0 })
			time.Sleep(quiet)

			published := time.Now()
			w.Publish("good")
			w.WantDuration("the wait", w.AwaitRequest("good", 1).At.Sub(published), "0s..30s")
		})
	}
}

func TestABrakedReplicaKeepsYieldingToAProgramThatWorks(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		w.Handle(world.Always(world.Reply{Status: http.StatusUnprocessableEntity}))
		w.StartOtherConsumer(1, 5*time.Second)
		r := w.Start("broken")
		w.Publish(world.IDs("order", 100)...)

		time.Sleep(3 * time.Minute)
		w.WantLogged(1, story.BrakeYields)
		w.WantText("the notice", r.Command("inspect", world.Queue).Stdout, "leaves the messages to the queue's other consumers")
	})
}

func TestABrakedReplicaHandsOverToAStandbyThatTheBrokerDoesNotCount(t *testing.T) {
	for name, failure := range map[string]world.Reply{"500": {Status: http.StatusInternalServerError}, "no answer": {Hang: true}} {
		world.RunCase(t, name, story.WithSingleActiveConsumer(world.RetryUnknown), func(t *testing.T, w *world.World) {
			w.Handle(func(r world.Request) world.Reply {
				if strings.HasPrefix(r.Replica, "broken") {
					return failure
				}
				return world.Reply{Status: http.StatusOK}
			})
			w.Start("broken")
			time.Sleep(time.Second)
			standby := w.Start("standby")

			w.Publish(world.IDs("order", 60)...)
			time.Sleep(3 * time.Minute)
			w.Want("the standby's successes", standby.Status().Queues[0].Counts["done"], uint64(60))
			w.WantFinished()
		})
	}
}

func TestABrakedReplicaHandsBackToAStandbyThatWasRepaired(t *testing.T) {
	world.Run(t, story.WithSingleActiveConsumer(world.Fails500), func(t *testing.T, w *world.World) {
		story.BreakServiceOf(w, "first")
		w.Start("first")
		time.Sleep(time.Second)
		w.Start("second")
		w.Publish(world.IDs("early", 30)...)
		time.Sleep(6 * time.Minute)

		story.BreakServiceOf(w, "second")
		w.Publish(world.IDs("late", 30)...)
		time.Sleep(time.Minute)
		w.Want("successes", story.CountSuccesses(w), 60)
		w.WantFinished()
	})
}

func TestABrakedReplicaHandsOverAgainAfterItsStandbyWasBrieflyAway(t *testing.T) {
	world.Run(t, story.WithSingleActiveConsumer(world.Fails500), func(_ *testing.T, w *world.World) {
		story.BreakServiceOf(w, "broken")
		w.Start("broken")
		time.Sleep(time.Second)

		standby := w.Start("standby")
		w.Publish(world.IDs("early", 10)...)
		w.Await("the standby to take over", func() bool { return story.CountSuccesses(w) > 0 })
		time.Sleep(2 * time.Second)

		standby.Command("pause", world.Queue)
		time.Sleep(1500 * time.Millisecond)
		w.Want("consumers while the standby is away", w.Broker.Consumers(world.Queue), 1)

		standby.Command("resume", world.Queue)
		w.Publish(world.IDs("late", 10)...)
		time.Sleep(time.Minute)
		w.Want("successes", story.CountSuccesses(w), 20)
		w.WantFinished()
	})
}

func TestABrakedReplicaComesBackIfItsStandbyWasKilled(t *testing.T) {
	world.Run(t, story.WithSingleActiveConsumer(world.Fails500), func(t *testing.T, w *world.World) {
		story.BreakServiceOf(w, "broken")
		w.Start("broken")
		time.Sleep(time.Second)
		standby := w.Start("standby")
		time.Sleep(5 * time.Second)

		standby.Kill()
		w.Publish(world.IDs("order", 10)...)
		time.Sleep(12 * time.Second)

		for range 60 {
			time.Sleep(time.Second)
			w.Want("consumers", w.Broker.Consumers(world.Queue), 1)
		}
		w.WantLogged(1, story.BrakeYields)
	})
}

func TestAnAlarmThatHoldsRetriesIsNamed(t *testing.T) {
	world.Run(t, world.Options{}.With(world.Fails500), func(t *testing.T, w *world.World) {
		const notice = "alarm holds the retries"

		story.BreakServiceOf(w, "broken")
		r := w.Start("broken")
		w.Publish(world.IDs("order", 30)...)
		w.Broker.SetAlarm(true)

		time.Sleep(100 * time.Second)
		w.WantText("during the alarm", r.Command("inspect", world.Queue).Stdout, notice)

		w.Broker.SetAlarm(false)
		time.Sleep(time.Second)
		w.Want("named after its end", strings.Contains(r.Command("inspect", world.Queue).Stdout, notice), false)
	})
}

func TestCheckMentionsAQueueWithoutBindings(t *testing.T) {
	world.Run(t, world.Options{Environ: []string{story.WithManagement}}, func(t *testing.T, w *world.World) {
		w.WantText("without a binding", w.Command("check").Stdout, "bindings of orders", "none, so only")

		w.Broker.DeclareExchange("shop", "topic")
		w.Broker.Bind("shop", "order.*", world.Queue)
		w.Want("mentioned with a binding", strings.Contains(w.Command("check").Stdout, "bindings of orders"), false)
	})
}

func TestTheEndOfALongOutageIsNoStandstill(t *testing.T) {
	for name, reply := range map[string]world.Reply{"a prompt answer": {}, "a slow answer": {Delay: 25 * time.Second}} {
		world.RunCase(t, name, world.Options{}, func(_ *testing.T, w *world.World) {
			w.Handle(world.Always(reply))
			w.HandleGet(world.Always(world.Reply{Status: http.StatusServiceUnavailable}))
			w.Start("first", "FORWARD_HEALTH_PATH=/me", "FORWARD_CONCURRENCY=1", "PREFETCH=1")
			w.Publish("a", "b", "c")
			time.Sleep(11*time.Minute + 10*time.Second)

			w.HandleGet(nil)
			time.Sleep(5 * time.Minute)
			w.WantLogged(0, queueNotMoving)
			w.WantFinished()
		})
	}
}
