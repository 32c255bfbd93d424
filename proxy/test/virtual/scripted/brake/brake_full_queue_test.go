package brake

import (
	"fmt"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/fakebroker"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

func TestTheBrakePassesNothingOverThatAFullQueueWouldKeepOut(t *testing.T) {
	for name, options := range map[string]world.Options{
		"length": {Arguments: amqp.Table{"x-overflow": "reject-publish", "x-max-length": int64(100)}},
		"bytes":  {Arguments: amqp.Table{"x-overflow": "reject-publish", "x-max-length-bytes": int64(2000)}},
		"policy": {Environ: []string{story.WithManagement}, Broker: fakebroker.Options{Version: "4.3.0"}},
	} {
		world.RunCase(t, name, options, func(_ *testing.T, w *world.World) {
			if name == "policy" {
				limit := map[string]any{"overflow": "reject-publish", "max-length": 100}
				w.Broker.SetPolicy(fakebroker.Policy{Name: "limit", Pattern: "^orders$", Definition: limit})
			}

			var imported []string
			importUntil := func(end time.Duration) {
				for w.Elapsed() < end {
					id := fmt.Sprint("order-", len(imported))
					accepted := w.Broker.Send("", world.Queue, world.Message(id))
					if accepted {
						imported = append(imported, id)
					}
					time.Sleep(20 * time.Millisecond)
				}
			}

			importUntil(5 * time.Second)
			w.Handle(world.Always(world.Reply{Status: 422}))
			r := w.Start("first")
			importUntil(75 * time.Second)
			beforeRepair := imported

			w.Handle(world.Always(world.Reply{Delay: time.Second}))
			importUntil(3 * time.Minute)

			r.WantMetric(story.MovedToWaitQueues, 0)
			sent := w.Requests(beforeRepair...)
			w.Want("messages from before the repair that were sent", len(sent), len(beforeRepair))
		})
	}
}

func TestTheBrakePassesMessagesOverWhileALimitedQueueHasRoom(t *testing.T) {
	options := world.Options{Arguments: amqp.Table{"x-overflow": "reject-publish", "x-max-length": int64(1000)}}

	world.Run(t, options, func(_ *testing.T, w *world.World) {
		w.Handle(world.Always(world.Reply{Status: 422}))
		good := world.IDs("good", 700)
		for _, id := range good {
			w.Script(id, world.Reply{})
		}

		w.Publish(world.IDs("bad", 40)...)
		w.Publish(good...)
		w.Start("first")
		time.Sleep(3 * time.Minute)

		w.Want("good messages sent", len(w.Requests(good...)), len(good))
	})
}
