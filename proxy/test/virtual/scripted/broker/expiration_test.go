package broker

import (
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/dedup"
	"rabbitonce/proxy/deadletters/redrive"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

// The broker deletes a message that returns to it after its expiration, which is 2 s here. The first replica is disturbed at 2.5 s.
func TestBegunWorkDoesNotExpire(t *testing.T) {
	fail, terminate := world.Reply{Status: 500}, func(_ *world.World, r *world.Replica) { r.Terminate() }
	cutOff := func(w *world.World, r *world.Replica) { story.CutFromBroker(w, r.Name) }
	for name, c := range map[string]struct {
		first   world.Reply
		disturb func(*world.World, *world.Replica)
	}{
		"stopped in the wait":    {fail, terminate},
		"paused in the wait":     {fail, func(_ *world.World, r *world.Replica) { r.SetPaused(true) }},
		"killed in the wait":     {fail, func(_ *world.World, r *world.Replica) { r.Kill() }},
		"stopped in the request": {world.Reply{Hang: true}, terminate},
		"cut off in the request": {world.Reply{Status: 500, Delay: 4 * time.Second}, cutOff},
		"by the queue's TTL":     {fail, terminate},
	} {
		t.Run(name, func(t *testing.T) {
			options, expiration := world.Options{Environ: []string{"RETRY_BACKOFF=4s", "SHUTDOWN_GRACE=9s", world.Fails500}}, "2000"
			if c.first.Hang {
				options = options.With(world.RetryUnknown)
			}
			if name == "by the queue's TTL" {
				options.Arguments, expiration = amqp.Table{"x-message-ttl": int64(2000)}, ""
			}
			world.Run(t, options, func(t *testing.T, w *world.World) {
				w.Script("a", c.first, world.Reply{})
				first := w.Start("first")
				story.PublishExpiring(w, "a", expiration)
				w.Until(2500 * time.Millisecond)
				c.disturb(w, first)
				w.Start("second")
				w.Until(3 * time.Minute)
				w.Want("requests", len(w.Requests()), 2)
				if w.WantRecord("a", dedup.StateDone); expiration != "" { // under the queue's TTL, a copy may expire too
					w.WantDeadLetters()
				}
			})
		})
	}
}

func TestOrderedWorkThatMayExpireLeavesADeadLetter(t *testing.T) {
	for expiration, order := range map[string][]string{"2000": {"b", "a"}, "3600000": {"a", "b"}} {
		options := world.Options{Environ: []string{"ORDERING=queue", world.RetryUnknown, "RETRY_BACKOFF=10s"}}

		world.RunCase(t, expiration, options, func(t *testing.T, w *world.World) {
			w.Script("a", world.Reply{Status: 500}, world.Reply{})
			first := w.Start("first")
			story.PublishExpiring(w, "a", expiration)
			w.Until(3 * time.Second)
			first.Stop()
			w.Publish("b")
			w.Start("second")
			w.Until(time.Minute)
			story.WantPutBack(w, 1, redrive.Options{})
			time.Sleep(time.Second)
			var got []string
			for _, r := range w.Requests()[1:] {
				got = append(got, r.ID)
			}
			w.Want("requests after the first", got, order)
			w.WantQueue(world.Queue, 0, 0)
		})
	}
}
