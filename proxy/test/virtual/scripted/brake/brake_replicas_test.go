package brake

import (
	"net/http"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/fakebroker"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

func TestABrakedReplicaLeavesItsMessagesToAHealthyOne(t *testing.T) {
	world.Run(t, world.Options{}.With(world.Fails500), func(t *testing.T, w *world.World) {
		repair := story.BreakServiceOf(w, "broken")
		broken := w.Start("broken")
		healthy := w.Start("healthy")
		time.Sleep(time.Second)

		w.Publish(world.IDs("burst", 200)...)
		time.Sleep(10 * time.Second)
		w.Want("successes", story.CountSuccesses(w), 200)
		broken.WantMetric(story.BrakeMetric, 1)

		for _, id := range world.IDs("later", 400) {
			w.Publish(id)
			time.Sleep(time.Second)
			if held := broken.Status().Queues[0].Waiting; held > 1 {
				t.Fatalf("the braked replica holds %d messages", held)
			}
		}
		time.Sleep(time.Minute)
		w.Want("successes", story.CountSuccesses(w), 600)
		w.WantLogged(1, story.BrakeYields)
		w.WantLogged(0, "waiting")

		repair()
		healthy.Stop()
		broken.WantAdmin(story.ResumeRequest, http.StatusOK)
		w.Publish(world.IDs("repaired", 400)...)
		time.Sleep(10 * time.Second) // one at a time would take 20 s
		w.Want("successes", story.CountSuccesses(w), 1000)
		w.WantFinished()
	})
}

func TestABrakedReplicaYieldsBeforeTheNextMessageArrives(t *testing.T) {
	world.Run(t, world.Options{}.With(world.Fails500), func(t *testing.T, w *world.World) {
		story.BreakServiceOf(w, "broken")
		broken := w.Start("broken", "FORWARD_BRAKE_AFTER=3")
		w.Publish("first")
		w.AwaitRequest("first", 1)
		w.Start("healthy")

		w.AwaitRequest("first", 3) // turns the brake on; the next retry waits in the broker
		time.Sleep(6 * time.Second)
		broken.WantMetric(story.BrakeMetric, 1)
		w.Want("consumers", w.Broker.Consumers(world.Queue), 1)
	})
}

func TestAnIdleBrakedReplicaDoesNotYieldToAnotherProgram(t *testing.T) {
	world.Run(t, world.Options{}.With(world.Fails500), func(t *testing.T, w *world.World) {
		w.Script("poison", world.Reply{Status: http.StatusInternalServerError})
		r := w.Start("ours", "FORWARD_BRAKE_AFTER=3")
		w.Publish("poison")
		w.AwaitRequest("poison", 1)
		w.Start("unlisted", "DEDUP_PREFIX=other") // like a team's own consumer, it is not in the list of replicas

		w.AwaitRequest("poison", 3)
		time.Sleep(10 * time.Second)
		r.WantMetric(story.BrakeMetric, 1)
		w.Want("consumers", w.Broker.Consumers(world.Queue), 2)
		w.WantLogged(0, story.BrakeYields)
	})
}

func TestBrakedReplicasDoNotUseUpTheDeliveryLimit(t *testing.T) {
	for _, version := range []string{"3.10.8", "4.0.5", "4.3.0"} {
		options := world.Options{
			Broker:    fakebroker.Options{Version: version},
			Arguments: amqp.Table{"x-delivery-limit": int64(3)},
			Environ:   []string{"RETRY_MAX_ATTEMPTS=100", world.Fails500},
		}
		world.RunCase(t, version, options, func(t *testing.T, w *world.World) {
			repair := story.BreakServiceOf(w, "broken")
			for _, name := range world.IDs("broken", 3) {
				w.Start(name)
			}
			w.Publish(world.IDs("order", 10)...)

			time.Sleep(15 * time.Minute)
			if requests := len(w.Requests()); requests > 10*3+3*7 { // three for each message, and the replicas' turns
				t.Errorf("%d requests in 15 minutes under the brake", requests)
			}

			repair()
			w.Await("all successes", func() bool {
				time.Sleep(time.Second) // the wait takes minutes, and each count copies all requests
				return story.CountSuccesses(w) >= 10
			})
			time.Sleep(time.Second)
			w.Want("successes", story.CountSuccesses(w), 10)
			w.WantFinished()
		})
	}
}

func TestABrakedReplicaKeepsItsMessagesWhenItIsAlone(t *testing.T) {
	world.Run(t, world.Options{}.With(world.Fails500), func(t *testing.T, w *world.World) {
		story.BreakServiceOf(w, "broken")
		w.Start("broken")
		w.Publish(world.IDs("order", 100)...)

		for range 300 {
			time.Sleep(time.Second)
			w.Want("consumers", w.Broker.Consumers(world.Queue), 1)
		}
		w.WantLogged(0, story.BrakeYields)
	})
}

func TestABrakedReplicaKeepsMessagesThatAReturnCouldHarm(t *testing.T) {
	for name, options := range map[string]world.Options{
		"TTL":        {Arguments: amqp.Table{"x-message-ttl": int64(30_000)}},
		"missing ID": {Environ: []string{"DEDUP_ON_MISSING_ID=forward"}},
		"observe":    {Environ: []string{"DEDUP_MODE=observe"}},
	} {
		world.RunCase(t, name, options.With(world.Fails500), func(t *testing.T, w *world.World) {
			story.BreakServiceOf(w, "broken")
			broken := w.Start("broken")
			w.Start("healthy")
			time.Sleep(time.Second)

			w.Publish(world.IDs("order", 200)...)
			time.Sleep(time.Minute)

			broken.WantMetric(story.BrakeMetric, 1)
			w.WantLogged(0, story.BrakeYields)
		})
	}
}

func TestTheHintFor403NamesTheHostHeader(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		w.Handle(world.Always(world.Reply{Status: http.StatusForbidden}))
		r := w.Start("first")
		w.Publish("a", "b", "c")

		time.Sleep(time.Second)
		r.WantState("waiting", "credentials", "CSRF", "config.hosts", "set Host in FORWARD_HEADERS")
	})
}
