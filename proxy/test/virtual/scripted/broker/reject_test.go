package broker

import (
	"fmt"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/deadletters/redrive"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

// byReject has the broker dead-letter to the queue "graveyard", which a test declares.
var byReject = world.Options{
	Environ:   []string{"DEADLETTER_MODE=reject", "FORWARD_ON_UNKNOWN=deadletter", "FORWARD_BRAKE_AFTER=0"},
	Arguments: amqp.Table{"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "graveyard"},
}

// wantRejected wants the bodies in the graveyard, each rejected.
func wantRejected(w *world.World, bodies ...string) {
	var got []string
	for _, m := range w.Broker.Messages("graveyard") {
		got = append(got, string(m.Body))
		w.Want("the broker's reason", m.Headers["x-first-death-reason"], "rejected")
	}
	w.Want("the graveyard", got, bodies)
	w.WantQueue(world.Queue, 0, 0)
}

func TestRejectedMessageCanBeRedrivenUnlessItsOutcomeIsUnknown(t *testing.T) {
	world.Run(t, byReject, func(t *testing.T, w *world.World) {
		w.Declare("graveyard", nil)
		w.Script("a", world.Reply{Status: 400}, world.Reply{})
		w.Script("unknown", world.Reply{Status: 504})
		r := w.Start("first")
		for _, id := range []string{"a", "unknown"} {
			w.Publish(id)
			time.Sleep(5 * time.Second)
		}
		wantRejected(w, "body of a", "body of unknown")
		r.WantMetric(`rabbitonce_dead_letters_total{reason="rejected"}`, 1)
		r.WantMetric(`rabbitonce_deliveries_total{outcome="dead_letter"}`, 2)
		r.WantMetric(`rabbitonce_store_operations_total{operation="undead",result="ok"}`, 1)
		w.WantRecord("a", 0)

		_, err := w.Redrive(redrive.Options{})
		w.WantText("a redrive without a source", fmt.Sprint(err), "--from")
		w.Want("dead letters without a dead-id", story.WantPutBack(w, 2, redrive.Options{From: "graveyard"}).ByBroker, 2)
		for _, m := range []amqp.Publishing{{Body: []byte("no ID")}, {MessageId: "a", Body: []byte("conflict")}} {
			time.Sleep(5 * time.Second)
			w.PublishTo(world.Queue, m)
		}
		time.Sleep(5 * time.Second)
		wantRejected(w, "body of unknown", "no ID", "conflict")
		w.WantRequests("a #1 400", "a #1 200", "unknown #1 504")
		w.Want("queues", w.Broker.Queues(), []string{"graveyard", world.Queue})
	})
}

func TestRejectWithoutAnExchangeDrops(t *testing.T) {
	world.Run(t, world.Options{Environ: byReject.Environ}, func(t *testing.T, w *world.World) {
		w.Script("a", world.Reply{Status: 400})
		w.Start("first")
		w.Publish("a")
		time.Sleep(time.Minute)
		w.WantLogged(1, "the broker drops the message")
		w.WantLogged(1, "dead letter", "id=a")
		w.WantRequests("a #1 400")
		w.Want("deleted messages", len(w.Broker.Drops()), 1)
		w.WantDeadLetters()
	})
}

func TestRejectThatIsLostWithItsSessionKeepsTheRecord(t *testing.T) {
	world.Run(t, byReject, func(t *testing.T, w *world.World) {
		w.Declare("graveyard", nil)
		w.Script("a", world.Reply{Status: 400, Delay: 2 * time.Second})
		r := w.Start("first")
		w.Publish("a")
		w.Until(time.Second)
		for _, leg := range w.Net.Legs("first", world.BrokerAddress) {
			leg.Stall(true)
		}
		w.Until(5 * time.Second)
		story.CutFromBroker(w, "first")
		w.Until(time.Minute)
		wantRejected(w, "body of a")
		w.WantRequests("a #1 400")
		r.WantMetric(`rabbitonce_deliveries_total{outcome="dead_letter"}`, 1)
		r.WantMetric(`rabbitonce_deliveries_total{outcome="returned"}`, 1)
		r.WantMetric(`rabbitonce_dead_letters_total{reason="rejected"}`, 1)
	})
}
