package scripted

import (
	"slices"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/internal/kit/fakebroker"
	"rabbitonce/proxy/internal/kit/world"
)

func TestFullDeadLetterQueueHoldsOnlyItsOwnMessages(t *testing.T) {
	world.Run(t, world.Options{Environ: []string{"FORWARD_BRAKE_AFTER=0"}}, func(t *testing.T, w *world.World) {
		w.Declare(world.DeadLetterQueue, amqp.Table{"x-queue-type": "classic", "x-overflow": "reject-publish"})
		w.Broker.SetPolicy(fakebroker.Policy{Name: "full", Pattern: "dead$", Definition: map[string]any{"max-length": 1}})
		w.Handle(world.Always(world.Reply{Status: 400}))
		w.Script("good", world.Reply{})
		r := w.Start("first")
		w.Publish("a", "b", "c")
		w.Until(time.Minute)
		w.Publish("good")
		time.Sleep(time.Second)
		r.WantState("waiting", "length limit")
		w.WantQueue(world.Queue, 0, 2)
		w.Broker.ClearPolicy("full", false)
		time.Sleep(15 * time.Second)
		r.WantState("consuming")
		w.WantRequests("a #1 400", "b #1 400", "c #1 400", "good #1 200 @1m")
		w.WantDeadLetters("a rejected", "b rejected", "c rejected")
		w.WantSettled()
	})
}

// The broker keeps the copy, but the publisher's connection is lost before the confirm.
func TestMessageIsNotAckedWithoutTheConfirmOfItsCopy(t *testing.T) {
	for name, status := range map[string]int{"dead letter": 400, "wait queue": 500} {
		t.Run(name, func(t *testing.T) {
			slow := fakebroker.Options{CommitTime: func() time.Duration { return time.Second }}
			world.Run(t, world.Options{Broker: slow}, func(t *testing.T, w *world.World) {
				w.Script("a", world.Reply{Status: status}, world.Reply{})
				r := w.Start("first", "RETRY_BACKOFF=30s")
				w.Until(time.Second)
				consuming := w.Net.Legs("first", world.BrokerAddress)
				w.PublishTo(world.Queue, world.Message("a"))
				w.Await("a copy is published", func() bool { return w.Broker.Uncommitted() > 0 })
				time.Sleep(time.Second / 2)
				w.WantQueue(world.Queue, 0, 1)
				for _, leg := range w.Net.Legs("first", world.BrokerAddress) {
					if !slices.Contains(consuming, leg) {
						leg.Cut()
					}
				}
				w.Until(2 * time.Minute)
				if w.WantSettled(); status == 500 {
					w.WantRequests("a #1 500", "a #2 200")
					r.WantMetric(`rabbitonce_deliveries_total{outcome="duplicate"}`, 1)
					w.WantDeadLetters()
					return
				}
				w.WantRequests("a #1 400")
				w.WantDeadLetters("a rejected", "a rejected")
				both := w.Broker.Messages(world.DeadLetterQueue)
				w.Want("the second dead-id", both[len(both)-1].Headers["x-rabbitonce-dead-id"], both[0].Headers["x-rabbitonce-dead-id"])
			})
		})
	}
}
