package broker

import (
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

func restartAfterAMinute(_ *world.World, r *world.Replica) *world.Replica {
	r.Stop()
	time.Sleep(time.Minute)
	return r.StartAgain()
}

// forAMinute returns an interruption that the replica outlives.
func forAMinute(set func(w *world.World, r *world.Replica, on bool)) func(*world.World, *world.Replica) *world.Replica {
	return func(w *world.World, r *world.Replica) *world.Replica {
		set(w, r, true)
		time.Sleep(time.Minute)
		set(w, r, false)
		return r
	}
}

func TestInterruptionsUnderATTLOfHoursLeaveNoDeadLetter(t *testing.T) {
	for name, interrupt := range map[string]func(*world.World, *world.Replica) *world.Replica{
		"restart":         restartAfterAMinute,
		"pause":           forAMinute(func(_ *world.World, r *world.Replica, on bool) { r.SetPaused(on) }),
		"service outage":  forAMinute(func(w *world.World, _ *world.Replica, on bool) { w.SetDown(world.ServiceAddress, on) }),
		"broker outage":   forAMinute(func(w *world.World, _ *world.Replica, on bool) { w.SetDown(world.BrokerAddress, on) }),
		"store outage":    forAMinute(func(w *world.World, _ *world.Replica, on bool) { w.SetStoreDown(on) }),
		"lost consumer":   forAMinute(func(w *world.World, _ *world.Replica, _ bool) { w.Broker.CancelConsumers(world.Queue) }),
		"lost connection": forAMinute(func(w *world.World, r *world.Replica, _ bool) { story.CutFromBroker(w, r.Name) }),
	} {
		for _, version := range []string{"3.10.8", "4.3.6"} {
			t.Run(name+" on "+version, func(t *testing.T) {
				ttl := amqp.Table{"x-message-ttl": (2 * time.Hour).Milliseconds()}
				runDeferring(t, version, ttl, []string{"RETRY_BACKOFF=4s", "FORWARD_BRAKE_AFTER=0"}, func(t *testing.T, w *world.World) {
					r := w.Start("first")
					w.Publish("a")
					for range 3 {
						time.Sleep(time.Minute)
						r = interrupt(w, r)
					}

					w.Handle(nil)
					time.Sleep(5 * time.Minute)
					w.WantDone("a")
					w.WantDeadLetters()
				})
			})
		}
	}
}

func TestBackupIsWrittenOnlyWhereNothingElseKeepsTheMessage(t *testing.T) {
	ordered := []string{"ORDERING=queue", world.RetryUnknown}
	bound := func(w *world.World) { w.Broker.Bind("dlx", world.Queue, "failed") }
	unbound := func(*world.World) {}
	loop := func(w *world.World) { w.Broker.Bind("dlx", world.Queue, "delay") }
	noWaitQueue := func(w *world.World) { story.SpoilWaitQueue(w, "orders.wait.5s") }

	for name, c := range map[string]struct {
		ttl     time.Duration
		environ []string
		prepare func(*world.World)
		backups int
	}{
		"moved, under an hour":        {59 * time.Minute, []string{story.WithManagement}, unbound, 1},
		"moved, an hour":              {time.Hour, []string{story.WithManagement}, unbound, 0},
		"moved, and kept":             {59 * time.Minute, []string{story.WithManagement}, bound, 0},
		"the move fails":              {2 * time.Hour, []string{story.WithManagement}, noWaitQueue, 1},
		"ordered":                     {2 * time.Hour, append(ordered, story.WithManagement), unbound, 1},
		"ordered, and kept":           {2 * time.Hour, append(ordered, story.WithManagement), bound, 0},
		"ordered, in a retry loop":    {2 * time.Hour, append(ordered, story.WithManagement), loop, 1},
		"ordered, with unread routes": {2 * time.Hour, ordered, unbound, 1},
	} {
		t.Run(name, func(t *testing.T) {
			arguments := amqp.Table{"x-message-ttl": c.ttl.Milliseconds(), "x-dead-letter-exchange": "dlx"}
			runDeferring(t, "4.3.6", arguments, append(c.environ, "RETRY_BACKOFF=4s"), func(t *testing.T, w *world.World) {
				w.Broker.DeclareExchange("dlx", "direct")
				w.Declare("failed", nil)
				w.Declare("delay", amqp.Table{"x-message-ttl": int64(1000), "x-dead-letter-exchange": ""})
				c.prepare(w)
				r := w.Start("first")
				w.Publish("a")
				time.Sleep(10 * time.Second)

				restartAfterAMinute(w, r)
				w.Handle(nil)
				time.Sleep(time.Minute)
				w.WantDone("a")
				w.Want("backups", len(w.Broker.Messages(world.DeadLetterQueue)), c.backups)
			})
		})
	}
}
