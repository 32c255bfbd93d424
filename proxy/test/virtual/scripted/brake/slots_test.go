package brake

import (
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

func TestADuplicateUsesNoneOfTheRate(t *testing.T) {
	world.Run(t, world.Options{}, func(_ *testing.T, w *world.World) {
		w.Start("first", "FORWARD_RATE=1")
		for range 21 {
			w.Publish("a")
		}
		w.Until(1100 * time.Millisecond)
		w.WantOnce("a")
		w.WantSettled()
	})
}

func TestASlowLookupLeavesTheRateToOthers(t *testing.T) {
	world.Run(t, world.Options{}, func(_ *testing.T, w *world.World) {
		w.Script("a", world.Reply{Status: 502}, world.Reply{})
		w.ScriptLookup("a", world.Reply{Delay: 2 * time.Second, Status: 404})
		w.Start("first", "FORWARD_RATE=100", "FORWARD_ON_UNKNOWN=lookup", "FORWARD_LOOKUP_URL="+world.LookupURL)
		w.Publish("a")
		w.Await("the lookup", func() bool { return len(w.Gets()) > 1 })
		w.Publish("b")
		time.Sleep(50 * time.Millisecond)
		w.WantRequests("a #1 502", "a lookup open", "b #1 200")
		time.Sleep(time.Minute)
		w.WantSettled()
	})
}

func TestARefusedDeadLetterHoldsNoSlot(t *testing.T) {
	world.Run(t, world.Options{}, func(_ *testing.T, w *world.World) {
		story.BlockDeadLetterQueue(w)
		r := w.Start("first", "FORWARD_CONCURRENCY=1", "PREFETCH=4")
		w.PublishTo(world.Queue, amqp.Publishing{Body: []byte("no ID")})
		w.Until(3 * time.Second)
		r.WantMetric("rabbitonce_dead_letter_publishing_up", 0)
		w.Publish("a")
		w.Until(4 * time.Second)
		w.WantRequests("a #1 200 @3s")
		w.WantQueue(world.Queue, 0, 1)
	})
}

func TestAMessageThatTheBrakeHoldsTooLongMovesToAWaitQueue(t *testing.T) {
	for name, canMove := range map[string]bool{"moves": true, "stays where it cannot": false} {
		world.RunCase(t, name, world.Options{}, func(_ *testing.T, w *world.World) {
			if !canMove {
				story.SpoilWaitQueue(w, "orders.wait.30s")
			}
			w.Handle(world.Always(world.Reply{Status: 504}))
			w.Publish(world.IDs("m", 20)...)
			r := w.Start("first", "PREFETCH=40") // from a full prefetch, the brake would pass over them earlier
			w.Until(10 * time.Minute)
			r.WantMetric(story.MovedToWaitQueues, 0)
			w.Until(16 * time.Minute)
			w.Want("moved", r.Metric(story.MovedToWaitQueues) > 0, canMove)
			r.WantMetric(`rabbitonce_deliveries_total{outcome="returned"}`, 0)
			w.Want("wait queues besides the one for 30 seconds", w.Broker.Queues(), []string{"orders", "orders.dead", "orders.wait.30s"})
			w.Handle(nil)
			w.Until(time.Hour)
			w.Want("requests", len(w.Requests()), 20)
			w.WantSettled()
		})
	}
}
