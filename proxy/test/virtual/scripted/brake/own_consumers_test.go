package brake

import (
	"fmt"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/world"
)

// A replica that starts on a backlog takes its first message with a consumer that it then replaces.
func TestAReplacedConsumerIsNoOtherConsumerAndHidesNone(t *testing.T) {
	for _, queueType := range []string{"quorum", "classic"} {
		for _, others := range []int{0, 1} {
			options := world.Options{
				Environ:   []string{world.SharedStore, "FORWARD_TIMEOUT=10m"},
				Arguments: amqp.Table{"x-queue-type": queueType},
			}

			world.RunCase(t, fmt.Sprint(queueType, " with others: ", others), options, func(_ *testing.T, w *world.World) {
				w.Script("slow", world.Reply{Delay: 7 * time.Minute})
				w.Publish("slow", "a", "b")
				first := w.Start("first")
				time.Sleep(time.Second)

				second := w.Start("second")
				for range others {
					w.StartOtherConsumer(0, world.Hangs)
				}

				for _, when := range []string{"during the request", "after it"} {
					time.Sleep(6 * time.Minute)
					w.Want("its own view "+when, first.Status().Queues[0].Backlog.OtherConsumers, others)
					w.Want("another replica's view "+when, second.Status().Queues[0].Backlog.OtherConsumers, others)
				}
			})
		}
	}
}

func TestABrakedReplicaDoesNotYieldToItsReplacedConsumer(t *testing.T) {
	world.Run(t, world.Options{Environ: []string{world.SharedStore, "FORWARD_TIMEOUT=10m"}}, func(_ *testing.T, w *world.World) {
		w.Handle(world.Always(world.Reply{Status: 422}))
		w.Script("order-0", world.Reply{Delay: 7 * time.Minute})
		w.Publish(world.IDs("order", 20)...)
		r := w.Start("first")
		time.Sleep(time.Minute)

		w.Want("the brake is on", r.Status().Queues[0].Brake != nil, true)
		w.WantLogged(0, "leaving the messages")
	})
}
