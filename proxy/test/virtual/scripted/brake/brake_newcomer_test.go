package brake

import (
	"net/http"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

// A new replica counts as healthy until its own brake comes on, and autoscalers start one just when a backlog grows.
func TestAReplicaThatJoinsABrakedOneDoesNotDelayItsLettingGo(t *testing.T) {
	const ttl = 2 * time.Minute

	world.Run(t, world.Options{Arguments: story.ExpiringAfter(ttl)}, func(_ *testing.T, w *world.World) {
		w.Start("first")
		time.Sleep(10 * time.Second)
		w.Publish("good")
		time.Sleep(2 * time.Second)

		w.Handle(func(r world.Request) world.Reply {
			if r.Replica == "newcomer" {
				return world.Reply{Status: http.StatusUnprocessableEntity, Delay: 8 * time.Second}
			}
			return world.Reply{Status: http.StatusUnprocessableEntity, Delay: 200 * time.Millisecond}
		})
		w.Publish(world.IDs("order", 500)...)
		time.Sleep(ttl/2 - 15*time.Second)

		w.Start("newcomer")
		time.Sleep(ttl)

		w.Want("dropped messages", len(w.Broker.Drops()), 0)
	})
}
