package broker

import (
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/dedup"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

const callExpired = "a call waited for longer than its expiration: requeueing it for the broker to expire"

var oneAtATime = world.Options{Environ: []string{"FORWARD_CONCURRENCY=1"}, Arguments: amqp.Table{"x-single-active-consumer": true}}

func expiringCall(id, replyTo, expiration string) amqp.Publishing {
	call := world.Message(id)
	call.ReplyTo = replyTo
	call.Expiration = expiration
	return call
}

func TestACallThatExpiresInThePrefetchIsNotSent(t *testing.T) {
	const ordered = "ORDERING=key:header:customer " + world.RetryUnknown

	for name, c := range map[string]struct {
		call     amqp.Publishing
		settings string
		requests int
	}{
		"expired":       {call: expiringCall("call", story.ReplyQueue, "5000")},
		"claimed ahead": {call: expiringCall("call", story.ReplyQueue, "5000"), settings: "FORWARD_CONCURRENCY=2"},
		"in time":       {call: expiringCall("call", story.ReplyQueue, "30000"), requests: 1},
		"no caller":     {call: expiringCall("call", "", "5000"), requests: 1},
		"no expiration": {call: expiringCall("call", story.ReplyQueue, ""), requests: 1},
		"ordered":       {call: expiringCall("call", story.ReplyQueue, "5000"), settings: ordered, requests: 1},
	} {
		world.RunCase(t, name, oneAtATime, func(_ *testing.T, w *world.World) {
			w.Handle(world.Always(world.Reply{Delay: 10 * time.Second}))
			r := w.Start("first", strings.Fields(c.settings)...)
			time.Sleep(time.Minute)

			story.PublishThenWait(w, time.Second, "slow-1", "slow-2")
			w.PublishTo(world.Queue, c.call)
			time.Sleep(time.Minute)

			w.Want("requests", len(w.Requests("call")), c.requests)
			w.Want("expired messages", len(w.Broker.Drops()), 1-c.requests)
			w.Want("has a record", w.Record("call").State != 0, c.requests > 0)
			w.WantLogged(1-c.requests, callExpired)
			r.WantMetric("rabbitonce_expired_calls_total", float64(1-c.requests))
			w.Want("has a notice", strings.Contains(r.Command("inspect", world.Queue).Stdout, "before they could be sent"), c.requests == 0)
			w.WantQueue(world.Queue, 0, 0)
		})
	}
}

func TestACallWhoseWorkMayHaveBegunDoesNotExpire(t *testing.T) {
	world.RunCase(t, "a retry", oneAtATime.With(world.Fails500), func(_ *testing.T, w *world.World) {
		w.Script("call", world.Reply{Status: 500, Delay: 10 * time.Second}, world.Reply{})
		w.Script("slow", world.Reply{Delay: 50 * time.Second})
		w.Start("first")
		w.PublishTo(world.Queue, expiringCall("call", story.ReplyQueue, "5000"))
		time.Sleep(3 * time.Second)
		story.PublishThenWait(w, 3*time.Minute, "slow")

		w.WantRecord("call", dedup.StateDone)
		w.WantLogged(0, callExpired)
	})

	world.RunCase(t, "a resend after a crash", oneAtATime.With(world.RetryUnknown), func(_ *testing.T, w *world.World) {
		w.Script("call", world.Reply{Hang: true}, world.Reply{})
		w.Script("slow", world.Reply{Delay: 20 * time.Second})
		first := w.Start("first")
		w.PublishTo(world.Queue, expiringCall("call", story.ReplyQueue, "5000"))
		time.Sleep(10 * time.Second)
		first.Kill()

		w.Start("second")
		time.Sleep(3 * time.Minute)
		w.WantRecord("call", dedup.StateProcessing)
		story.PublishThenWait(w, time.Second, "slow")
		w.PublishTo(world.Queue, expiringCall("call", story.ReplyQueue, "5000"))
		time.Sleep(time.Minute)

		w.WantRecord("call", dedup.StateDone)
	})
}
