package claims

import (
	"fmt"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/broker/republish"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

func TestObserveForwardsEverythingAndCountsDuplicates(t *testing.T) {
	world.Run(t, world.Options{}, func(_ *testing.T, w *world.World) {
		r := w.Start("first", "DEDUP_MODE=observe")
		for _, m := range []amqp.Publishing{world.Message("a"), world.Message("a"), {MessageId: "a", Body: []byte("another")}, {}} {
			w.PublishTo(world.Queue, m)
			time.Sleep(time.Second)
		}
		w.WantRequests("a #1 200", "a #1 flagged 200", "a #1 flagged 200", "- #1 flagged 200")
		for kind, n := range map[string]float64{"done": 1, "conflict": 1, "busy": 0} {
			r.WantMetric(fmt.Sprintf("rabbitonce_duplicates_total{kind=%q}", kind), n)
		}
	})
}

// A message that comes out of another queue, such as one for delays, is new here.
func TestObserveLearnsOnlyFromNewlyPublishedMessages(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		w.Publish("redelivered")
		_, giveBack := story.TakeAsAnotherClient(t, w)
		giveBack()
		w.Publish("plain")
		for _, from := range []string{"orders.delay", world.Queue} {
			w.PublishTo(world.Queue, amqp.Publishing{MessageId: from, Headers: amqp.Table{"x-death": []any{amqp.Table{"queue": from}}}})
		}
		r := w.Start("first", "DEDUP_MODE=observe")
		time.Sleep(time.Second)
		w.WantSettled()
		w.Want("messages learnt from", int(r.Status().Queues[0].Advice.Messages), 2)
	})
}

func TestASuccessThatTheStoreNeverTookIsCountedAtTheEnd(t *testing.T) {
	world.Run(t, world.Options{}.With(world.Fails500), func(_ *testing.T, w *world.World) {
		w.SetStoreDown(true)
		w.Script("a", world.Reply{Status: 500}, world.Reply{})
		w.Publish("a")
		r := w.Start("first", "DEDUP_ON_STORE_DOWN=forward")
		time.Sleep(time.Minute)
		w.WantRequests("a #1 flagged 500", "a #2 flagged 200")
		w.WantSettled()
		r.Stop()
		r.WantMetric("rabbitonce_unrecorded_total", 1)
	})
}

func TestAnUnknownOutcomeWithoutAClaimIsNotLookedUp(t *testing.T) {
	world.Run(t, world.Options{}, func(_ *testing.T, w *world.World) {
		w.Handle(world.Always(world.Reply{Status: 502}))
		w.Start("first", "DEDUP_ON_MISSING_ID=forward", "FORWARD_ON_UNKNOWN=lookup", "FORWARD_LOOKUP_URL="+world.LookupURL)
		w.PublishTo(world.Queue, amqp.Publishing{})
		time.Sleep(10 * time.Minute)
		w.WantRequests("- #1 flagged 502")
		w.WantDeadLetters("unknown-outcome")
	})
}

func TestAMessageWithoutAClaimKeepsItsAgeThroughAWaitQueue(t *testing.T) {
	for _, ordering := range []string{"none", "queue", "key:header:n"} {
		world.RunCase(t, ordering, world.Options{}, func(_ *testing.T, w *world.World) {
			w.Handle(world.Always(world.Reply{Status: 503}))
			w.Start("first", "ORDERING="+ordering, world.RetryUnknown, "DEDUP_ON_MISSING_ID=forward", "RETRY_MAX_AGE=30m")
			w.PublishTo(world.Queue, republish.DelayedCopy(&broker.Delivery{Headers: amqp.Table{"n": int32(1)}}, time.Now().Add(-time.Hour)))
			time.Sleep(time.Minute)
			w.WantRequests("- #1 flagged 503")
			w.WantDeadLetters("max-age")
		})
	}
}
