package broker

import (
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/fakebroker"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

func limitDeadLetters(w *world.World, length int) {
	w.Broker.SetPolicy(fakebroker.Policy{Name: "limit", Pattern: `\.dead$`, Definition: map[string]any{"max-length": length}})
}

func TestRegularCountsShareOneConnectionEvery30Seconds(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		logins := story.WatchCountingLogins(w)
		w.Script("order-100", world.Reply{Status: 422})
		r := w.Start("first")

		for i, id := range world.IDs("order", 590) {
			if i%50 == 35 {
				w.Script(id, story.DeferredBy(40), world.Reply{})
			}
			w.Publish(id)
			w.Until(time.Duration(i+1) * time.Second)
		}

		const rounds, startRetryAndDeadLetter = 19, 3
		if opened := logins.Load(); opened < rounds || opened > rounds+startRetryAndDeadLetter {
			t.Errorf("%d connections in %d rounds", opened, rounds)
		}
		w.Want("open, for consuming and publishing", len(w.Net.Legs("first", world.BrokerAddress)), 2)
		r.WantMetric("rabbitonce_dead_letters_waiting", 1)
	})
}

func TestDeadLettersUnderALengthLimitShareAConnection(t *testing.T) {
	world.Run(t, world.Options{Environ: []string{story.WithManagement}}, func(t *testing.T, w *world.World) {
		logins := story.WatchCountingLogins(w)
		limitDeadLetters(w, 1000)
		w.Start("first", "FORWARD_BRAKE_AFTER=0", "FORWARD_RATE=1.1")
		w.Publish("good")
		time.Sleep(time.Second)

		w.Handle(world.Always(world.Reply{Status: 422}))
		w.Publish(world.IDs("bad", 200)...)
		w.Until(200 * time.Second)

		w.WantQueue(world.DeadLetterQueue, 200, 0)
		if opened := logins.Load(); opened < 1 || opened > 7 {
			t.Errorf("%d connections, want one for every 30 seconds", opened)
		}
	})
}

func TestCountingGivesWayBeforeAConsumer(t *testing.T) {
	world.Run(t, story.WithConnectionLimit(3, "QUEUES=orders,b"), func(_ *testing.T, w *world.World) {
		w.Start("first")
		w.Until(10100 * time.Millisecond)
		w.Want("connections after the first count", len(w.Net.Legs("first", world.BrokerAddress)), 3)

		wantDeadLetterPublished(w)
		wantConsumersUndisturbed(w)
	})
}

func TestCountingGivesWayToAReply(t *testing.T) {
	world.Run(t, story.WithConnectionLimit(2, story.WithReplies.Environ...), func(_ *testing.T, w *world.World) {
		story.StartReplying(w)
		w.Until(10100 * time.Millisecond)
		w.Want("connections after the first count", len(w.Net.Legs("first", world.BrokerAddress)), 2)

		story.CallWith(w, story.ReplyQueue, "a")
		time.Sleep(time.Second)
		w.Want("replies", story.AnsweredCalls(w), []string{"a"})
	})
}

func TestAWaitQueueWhoseCountHangsHidesNoMessages(t *testing.T) {
	world.Run(t, world.Options{}.With(world.Fails500), func(_ *testing.T, w *world.World) {
		w.Script("a", world.Reply{Status: 500})
		r := w.Start("first")
		w.Publish("a")
		w.Until(6 * time.Minute)
		w.WantQueue("orders.wait.10m", 1, 0)

		w.Broker.HangCounts("orders.wait.10m", true)
		wantDeadLetterPublished(w)
		time.Sleep(2 * time.Minute)

		w.Want("late messages", r.Status().Queues[0].Symptoms.LateMessages, 1)
		r.WantMetric("rabbitonce_dead_letters_waiting", 1)
	})
}
