package brake

import (
	"net/http"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

// In these cases no message is in danger, so the brake must hold.

func wantBrakeHeld(w *world.World, mostDeadLetters int) {
	w.Want("dropped messages", len(w.Broker.Drops()), 0)

	deadLetters, _ := w.Broker.Count(world.DeadLetterQueue)
	w.Want("dead letters beyond the brake's", max(deadLetters-mostDeadLetters, 0), 0)
}

func breakOneReplica(w *world.World, name string, othersTake time.Duration) {
	w.Handle(func(r world.Request) world.Reply {
		if r.Replica == name {
			return story.QuickRejection
		}
		return world.Reply{Delay: othersTake}
	})
}

func TestTheBrakeForgetsAShortExpirationAmongLongOnes(t *testing.T) {
	world.Run(t, world.Options{}, func(_ *testing.T, w *world.World) {
		publish := func(expiration string, ids ...string) {
			for _, id := range ids {
				m := world.Message(id)
				m.Expiration = expiration
				w.PublishTo(world.Queue, m)
			}
		}
		const fiveSeconds, oneDay = "5000", "86400000"

		w.Start("first")
		time.Sleep(time.Second)
		publish(fiveSeconds, "short")
		publish(oneDay, world.IDs("good", 20)...)
		time.Sleep(10 * time.Second)

		w.Handle(world.Always(world.Reply{Status: http.StatusGatewayTimeout}))
		publish(oneDay, world.IDs("order", 300)...)
		time.Sleep(20 * time.Second)

		wantBrakeHeld(w, 60)
	})
}

func TestABrokenReplicaThatJoinsAFullQueueLeavesItToTheHealthyOne(t *testing.T) {
	const limit = 300
	options := world.Options{Arguments: amqp.Table{"x-max-length": int64(limit), "x-overflow": "reject-publish"}}

	world.Run(t, options, func(_ *testing.T, w *world.World) {
		breakOneReplica(w, "canary", 200*time.Millisecond)
		w.Start("healthy")
		time.Sleep(10 * time.Second)

		w.Publish(world.IDs("order", limit)...)
		w.Start("canary")
		time.Sleep(10 * time.Second)

		wantBrakeHeld(w, 10)
	})
}
