package request

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/fakebroker"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

// newestDeadLetter delivers a message, and wants exactly one more dead letter.
func newestDeadLetter(w *world.World, m amqp.Publishing) fakebroker.Message {
	before := len(w.Broker.Messages(world.DeadLetterQueue))
	story.Deliver(w, m)
	all := w.Broker.Messages(world.DeadLetterQueue)
	w.Want("dead letters", len(all), before+1)
	return append(all, fakebroker.Message{})[before]
}

func TestADeadLetterStatesWhatHappened(t *testing.T) {
	for name, c := range map[string]struct {
		settings string
		status   int // 0: the connection is closed
		want     amqp.Table
	}{
		"rejected":          {"", 400, amqp.Table{"reason": "rejected", "attempts": int64(1), "status": int64(400), "response": "why"}},
		"exhausted":         {"RETRY_MAX_ATTEMPTS=3", 500, amqp.Table{"reason": "attempts-exhausted", "attempts": int64(3), "status": int64(500), "response": "why"}},
		"without a claim":   {"RETRY_MAX_ATTEMPTS=3 DEDUP_ID_FROM=correlation-id DEDUP_ON_MISSING_ID=forward", 500, amqp.Table{"reason": "attempts-exhausted", "attempts": int64(3), "status": int64(500), "response": "why"}},
		"too old":           {"RETRY_MAX_AGE=3s", 503, amqp.Table{"reason": "max-age", "status": int64(503), "response": "why"}},
		"unknown":           {"FORWARD_ON_UNKNOWN=deadletter", 0, amqp.Table{"reason": "unknown-outcome", "attempts": int64(1), "status": nil, "response": nil}},
		"unknown by status": {"FORWARD_ON_UNKNOWN=deadletter", 504, amqp.Table{"reason": "unknown-outcome", "attempts": int64(1), "status": int64(504), "response": "why"}},
	} {
		t.Run(name, func(t *testing.T) {
			story.RunUnbraked(t, append(strings.Fields(c.settings), world.Fails500), func(w *world.World, _ *world.Replica) {
				w.Handle(world.Always(world.Reply{Status: c.status, Drop: c.status == 0, Body: "why"}))
				m := newestDeadLetter(w, amqp.Publishing{MessageId: "a", DeliveryMode: amqp.Transient})
				story.WantAddedHeaders(w, m, c.want)
				w.Want("delivery mode", m.Publishing.DeliveryMode, amqp.Persistent)
				if problem, _ := m.Headers["x-rabbitonce-error"].(string); c.status == 0 && problem == "" {
					t.Error("no x-rabbitonce-error for an outcome without a response")
				}
				requests := w.Requests()
				for name, r := range map[string]world.Request{"first-seen": requests[0], "dead-at": requests[len(requests)-1]} {
					at, _ := time.Parse(time.RFC3339Nano, fmt.Sprint(m.Headers["x-rabbitonce-"+name]))
					w.WantDuration(name, at.Sub(r.At), map[string]string{"first-seen": "-1s..0s", "dead-at": "-1s..5s"}[name])
				}
				w.WantSettled()
			})
		})
	}
}

func TestDeadLettersOfOneMomentStayApart(t *testing.T) {
	story.RunUnbraked(t, []string{"RETRY_MAX_ATTEMPTS=1", "FORWARD_CONCURRENCY=8", world.Fails500}, func(w *world.World, _ *world.Replica) {
		w.Handle(func(r world.Request) world.Reply { return world.Reply{Status: 400 + 100*(len(r.ID)%2), Body: r.ID} })
		var want []string
		for _, id := range world.IDs("m", 50) {
			w.PublishTo(world.Queue, world.Message(id), amqp.Publishing{})
			want = append(want, id+[]string{" rejected", " attempts-exhausted"}[len(id)%2], "missing-id")
		}
		time.Sleep(time.Minute)
		w.WantDeadLetters(want...)
		deadIDs := map[any]bool{}
		for _, m := range w.Broker.Messages(world.DeadLetterQueue) {
			response, _ := m.Headers["x-rabbitonce-response"].(string)
			w.Want("the response", response, m.ID)
			deadIDs[m.Headers["x-rabbitonce-dead-id"]] = true
		}
		w.Want("dead-ids, and their absence", len(deadIDs), 51)
	})
}

func TestOnlyTheResponseIsShortenedInADeadLetter(t *testing.T) {
	story.RunUnbraked(t, nil, func(w *world.World, _ *world.Replica) {
		w.Handle(world.Always(world.Reply{Status: 400, Body: strings.Repeat("ä", 2000)}))
		body, big := bytes.Repeat([]byte{0, 0xff, '\r', '\n'}, 1<<18), strings.Repeat("x", 100_000)
		m := newestDeadLetter(w, amqp.Publishing{MessageId: "a", Body: body, Headers: amqp.Table{"big": big}})
		w.Want("body and header are whole", bytes.Equal(m.Body, body) && m.Headers["big"] == big, true)
		story.WantAddedHeaders(w, m, amqp.Table{"response": strings.Repeat("ä", 512)})
	})
}

func TestTheDeadLetterQueueIsUsedAsItIsOrDeclaredAgain(t *testing.T) {
	story.RunUnbraked(t, []string{"DEADLETTER_QUEUE={queue}-failed"}, func(w *world.World, r *world.Replica) {
		w.Declare("orders-failed", amqp.Table{"x-queue-type": "classic", "x-max-length": int32(1000)})
		w.Handle(world.Always(world.Reply{Status: 400}))
		for _, id := range []string{"before", "after"} {
			story.Deliver(w, world.Message(id))
			w.WantQueue("orders-failed", 1, 0)
			w.Want("queues", w.Broker.Queues(), []string{world.Queue, "orders-failed"})
			w.Broker.Delete("orders-failed")
		}
		w.Want("the name in /status", r.Status().Queues[0].DeadLetterQueue, "orders-failed")
	})
}

// The tests below publish a dead letter to its queue again, as a shovel does.

func TestAShovelledDeadLetterIsTriedAnew(t *testing.T) {
	story.RunUnbraked(t, nil, func(w *world.World, _ *world.Replica) {
		w.Script("a", world.Reply{Status: 400}, world.Reply{Status: 422, Body: "still broken"}, world.Reply{})
		first := newestDeadLetter(w, world.Message("a"))
		second := newestDeadLetter(w, first.Publishing)
		story.WantAddedHeaders(w, second, amqp.Table{
			"attempts": int64(1), "status": int64(422), "response": "still broken", "routing-key": world.Queue,
		})
		w.Want("one dead-id for both", first.Headers["x-rabbitonce-dead-id"] == second.Headers["x-rabbitonce-dead-id"], false)
		story.Deliver(w, second.Publishing)
		story.Deliver(w, first.Publishing) // a duplicate by now
		w.WantRequests("a #1 400", "a #1 422", "a #1 200")
		w.WantFinished("a rejected", "a rejected")
	})
}

func TestAKnownOutcomeLeavesNoRecordSoACorrectedMessageIsSent(t *testing.T) {
	story.RunUnbraked(t, nil, func(w *world.World, _ *world.Replica) {
		w.Script("a", world.Reply{Status: 400}, world.Reply{})
		newestDeadLetter(w, world.Message("a"))
		w.WantRecord("a", 0)
		named := newestDeadLetter(w, newestDeadLetter(w, story.WithBodyOnly("no ID")).Publishing).Publishing
		named.MessageId = "b"
		story.Deliver(w, amqp.Publishing{MessageId: "a", Body: []byte("corrected")}, named)
		w.WantRequests("a #1 400", "a #1 200", "b #1 200")
	})
}

func TestOnlyItsDeadIDReopensAnUnknownOutcome(t *testing.T) {
	story.RunUnbraked(t, []string{"FORWARD_TIMEOUT=5m"}, func(w *world.World, _ *world.Replica) {
		w.Script("a", world.Reply{Drop: true}, world.Reply{})
		first := newestDeadLetter(w, world.Message("a"))
		late := newestDeadLetter(w, world.Message("a")) // a duplicate from the publisher
		story.WantAddedHeaders(w, late, amqp.Table{"reason": "unknown-outcome", "dead-id": first.Headers["x-rabbitonce-dead-id"]})
		late.Publishing.Headers["x-rabbitonce-dead-id"] = "0000000000000000"
		newestDeadLetter(w, late.Publishing)
		story.Deliver(w, first.Publishing)
		time.Sleep(5 * time.Minute)
		w.WantRequests("a #1 unanswered", "a #1 flagged 200 +5m..6m") // after the first one's deadline
		w.WantSettled()
	})
}
