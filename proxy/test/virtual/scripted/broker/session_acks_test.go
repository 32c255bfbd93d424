package broker

import (
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

// Tags begin at 1 on every channel, so an ack by number would settle the second message.
func TestTheAckOfAnEndedSessionIsNotSent(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		w.Script("a", world.Reply{Delay: 10 * time.Second})
		w.Script("b", world.Reply{Delay: 10 * time.Second})
		w.Publish("a", "b")
		w.Start("first", "PREFETCH=1", "FORWARD_CONCURRENCY=1")
		w.Until(time.Second)
		w.Net.Legs("", world.BrokerAddress)[0].Cut()
		id, giveBack := story.TakeAsAnotherClient(t, w)
		w.Want("what the other client has", id, "a")
		w.Until(15 * time.Second)
		w.WantRequests("a #1 200", "b #1 open @10s")
		w.WantQueue(world.Queue, 0, 2)
		giveBack()
		w.Until(time.Minute)
		w.WantOnce("a", "b")
		w.WantSettled()
	})
}

func TestAChannelThatTheBrokerClosesIsReplacedAndItsAcksCount(t *testing.T) {
	world.Run(t, world.Options{}, func(_ *testing.T, w *world.World) {
		end := tapBroker(w)
		w.Start("first")
		var all []string
		for i, prefix := range []string{"first", "second", "third"} {
			time.Sleep(time.Second)
			end().spoilAck.Store(true)
			ids := world.IDs(prefix, 50)
			w.Publish(ids...)
			time.Sleep(10 * time.Second)
			w.Want("ends of the consumer", len(consumerEnds(w, "why=channel-closed")), i+1)
			w.WantSettled()
			all = append(all, ids...)
		}
		w.WantText("the log", consumerEnds(w)[0].String(), "PRECONDITION_FAILED")
		w.WantOnce(all...)
	})
}

// A delivery that is settled twice makes the broker close the channel.
func TestAnAnswerAtTheMomentOfTheTimeoutSettlesOnce(t *testing.T) {
	world.Run(t, world.Options{}.With(world.RetryUnknown), func(t *testing.T, w *world.World) {
		ids := world.IDs("m", 11)
		for i, id := range ids {
			w.Script(id, world.Reply{Delay: time.Second - time.Duration(i)*100*time.Microsecond}, world.Reply{})
		}
		w.Publish(ids...)
		r := w.Start("first", "FORWARD_TIMEOUT=1s", "FORWARD_BRAKE_AFTER=0")
		w.Until(time.Minute)
		r.WantMetric(`rabbitonce_deliveries_total{outcome="done"}`, 11)
		if n := len(w.Requests()); n == 11 || n >= 22 {
			t.Errorf("%d requests: some answers must be in time, and some late", n)
		}
		for _, request := range w.Requests() {
			w.Want("flagged: "+request.String(), request.Flagged, request.Earlier == 1)
		}
		w.Want("ends of the consumer", consumerEnds(w), []world.Line{})
		w.WantSettled()
	})
}

func TestASuccessOutlivesItsDeletedQueue(t *testing.T) {
	world.Run(t, world.Options{}, func(_ *testing.T, w *world.World) {
		w.Script("a", world.Reply{Delay: 10 * time.Second})
		w.Publish("a")
		r := w.Start("first")
		w.Until(time.Second)
		w.Broker.Delete(world.Queue)
		time.Sleep(10 * time.Millisecond)
		w.WantText("the log", consumerEnds(w, "why=cancelled")[0].String(), "cancelled the consumer", "deleted")
		w.Until(time.Minute)
		r.WantState("waiting", "NOT_FOUND", "no queue 'orders'", "waiting until the queue exists")
		w.Declare(world.Queue, nil)
		w.Publish("a", "b")
		w.Until(2 * time.Minute)
		w.WantRequests("a #1 200", "b #1 200 @1m..1m6s")
		w.WantQueue(world.Queue, 0, 0)
	})
}

func TestAnAlarmHoldsUpDeadLettersButNeitherAcksNorAShutdown(t *testing.T) {
	world.Run(t, world.Options{}, func(_ *testing.T, w *world.World) {
		w.Script("early", world.Reply{Status: 400})
		w.Script("stuck", world.Reply{Delay: time.Second, Status: 400})
		w.Script("good", world.Reply{Delay: 5 * time.Second})
		r := w.Start("first", "SHUTDOWN_GRACE=6s")
		w.Publish("early")
		w.Until(10 * time.Second)
		w.Publish("stuck", "good")
		w.Broker.SetAlarm(true)
		w.Until(time.Minute)
		r.WantState("waiting", "dead letters of queue orders", "blocks publishers", "memory")
		w.WantLogged(1, "waiting", "part=dead letters")
		w.Want("unsettled", story.IDsInQueue(w, world.Queue), []string{"stuck"})
		w.WantDuration("the end", r.Stop(), "1m2s..1m3s")
		w.WantQueue(world.Queue, 1, 0)
		w.Broker.SetAlarm(false)
		w.Start("second")
		w.Until(2 * time.Minute)
		w.WantDeadLetters("early rejected", "stuck rejected", "stuck rejected") // one was on its way when the broker stopped reading
		w.WantRequests("early #1 400", "stuck #1 400", "good #1 200")
		w.WantSettled()
	})
}
