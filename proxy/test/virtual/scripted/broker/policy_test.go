package broker

import (
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/fakebroker"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

// runDeferring runs a test on a broker of this version, with a service that defers every message.
func runDeferring(t *testing.T, version string, arguments amqp.Table, environ []string, test func(*testing.T, *world.World)) {
	t.Helper()
	world.Run(t, world.Options{Environ: environ, Arguments: arguments, Broker: fakebroker.Options{Version: version}}, func(t *testing.T, w *world.World) {
		w.Handle(world.Always(world.Reply{Status: http.StatusServiceUnavailable}))
		test(t, w)
	})
}

func TestADelayedRetryStopsAnOrderedQueueUntilItIsCorrected(t *testing.T) {
	for _, when := range []string{"before the start", "while running"} {
		t.Run(when, func(t *testing.T) {
			runDeferring(t, "4.3.6", nil, []string{story.WithManagement, "ORDERING=queue", world.RetryUnknown}, func(t *testing.T, w *world.World) {
				w.Handle(nil)
				delaying := story.Definition{"delayed-retry-type": "all", "delayed-retry-min": 60_000}
				if when == "before the start" {
					story.SetPolicy(w, delaying)
				}
				r := w.Start("first")
				time.Sleep(time.Second)
				story.SetPolicy(w, delaying)
				time.Sleep(61 * time.Second)
				w.Publish("a", "b", "c")
				time.Sleep(time.Minute)
				r.SetPaused(true)
				time.Sleep(time.Minute)
				r.SetPaused(false)
				time.Sleep(time.Minute)
				w.WantDone()
				w.WantText("what is missing", fmt.Sprint(r.Status().Missing), "the policy p sets delayed-retry-type")
				story.SetPolicy(w, story.Definition{"delivery-limit": -1})
				time.Sleep(61 * time.Second)
				w.WantDone("a", "b", "c")
				w.Want("what is missing", r.Status().Missing, []string{})
			})
		})
	}
}

func TestMessagesLeaveBeforeAShortConsumerTimeout(t *testing.T) {
	runDeferring(t, "4.0.5", nil, []string{story.WithManagement}, func(t *testing.T, w *world.World) {
		story.SetPolicy(w, story.Definition{"consumer-timeout": 300_000, "delivery-limit": 3})
		w.Start("first")
		w.Publish("a")
		time.Sleep(time.Second / 2)
		w.SetStoreDown(true)
		time.Sleep(time.Hour)
		w.Handle(nil)
		w.SetStoreDown(false)
		time.Sleep(5 * time.Minute)
		w.WantDone("a")
		w.WantLogged(0, "", "why=ack-timeout")
	})
}

func TestAttemptsWithoutAClaimAreCountedThroughAShortConsumerTimeout(t *testing.T) {
	settings := []string{story.WithManagement, "DEDUP_ON_MISSING_ID=forward", world.Fails500}

	runDeferring(t, "4.3.6", nil, settings, func(t *testing.T, w *world.World) {
		story.SetPolicy(w, story.Definition{"consumer-timeout": 1_200_000})
		w.Handle(world.Always(world.Reply{Status: 500}))
		w.Start("first")
		w.Publish("")
		time.Sleep(3 * time.Hour)
		w.Want("requests and dead letters", []int{len(w.Requests()), len(w.Broker.Messages(world.DeadLetterQueue))}, []int{6, 1})
	})
}

func TestARejectThatHadToWaitCanBeMovedBack(t *testing.T) {
	settings := []string{story.WithManagement, "DEADLETTER_MODE=reject", world.RetryUnknown, "RETRY_MAX_ATTEMPTS=1"}

	runDeferring(t, "4.3.6", nil, settings, func(t *testing.T, w *world.World) {
		w.Handle(world.Always(world.Reply{Status: 500}))
		w.Start("first")
		w.Publish("a")
		time.Sleep(20 * time.Minute)
		must.Succeed(t, w.Broker.Declare("graveyard", amqp.Table{ // it moves the dead letter back, as a shovel would
			"x-message-ttl": int64(3_600_000), "x-dead-letter-exchange": "", "x-dead-letter-routing-key": world.Queue,
		}))
		story.SetPolicy(w, story.Definition{"dead-letter-exchange": "", "dead-letter-routing-key": "graveyard"})
		time.Sleep(30 * time.Minute)
		w.Handle(nil)
		time.Sleep(time.Hour)
		w.WantDone("a")
	})
}

func TestPausesStayWithinADeliveryLimitOfOne(t *testing.T) {
	runDeferring(t, "4.0.5", nil, []string{story.WithManagement, "RETRY_BACKOFF=1s"}, func(t *testing.T, w *world.World) {
		story.SetPolicy(w, story.Definition{"delivery-limit": 1})
		r := w.Start("first")
		w.Publish("a")
		for range 6 {
			time.Sleep(time.Minute)
			r.SetPaused(true)
			time.Sleep(time.Minute)
			r.SetPaused(false)
		}
		w.Handle(nil)
		time.Sleep(time.Minute)
		w.WantDone("a")
	})
}

func TestAnOrderedQueueIsHandedOverOnlyToAStandby(t *testing.T) {
	for name, c := range map[string]struct {
		standby bool
		policy  story.Definition
		environ []string
		want    int // hand-overs in six pauses
	}{
		"no standby":              {false, story.Definition{"delivery-limit": -1}, []string{story.WithManagement}, 0},
		"the policy is unchecked": {true, story.Definition{"delivery-limit": 5}, nil, 2},
		"a low limit is known":    {true, story.Definition{"delivery-limit": 4}, []string{story.WithManagement}, 0},
		"known to have no limit":  {true, story.Definition{"delivery-limit": -1}, []string{story.WithManagement}, 6},
	} {
		t.Run(name, func(t *testing.T) {
			declared := amqp.Table{"x-single-active-consumer": true, "x-delivery-limit": int64(-1)}
			settings := append(c.environ, "ORDERING=queue", world.RetryUnknown, "RETRY_BACKOFF=1s")

			runDeferring(t, "4.3.6", declared, settings, func(t *testing.T, w *world.World) {
				story.SetPolicy(w, c.policy)
				w.Publish("a", "b", "c")
				replicas := []*world.Replica{w.Start("first")}
				time.Sleep(time.Second)
				if c.standby {
					replicas = append(replicas, w.Start("second"))
				}
				for range 6 {
					time.Sleep(10 * time.Second)
					active := replicas[slices.IndexFunc(replicas, func(r *world.Replica) bool { return r.Status().Queues[0].Waiting > 0 })]
					active.SetPaused(true)
					time.Sleep(10 * time.Second)
					active.SetPaused(false)
				}
				w.Handle(nil)
				time.Sleep(time.Minute)
				w.WantDone("a", "b", "c")
				w.Want("hand-overs", story.MostReturns(w), c.want)
			})
		})
	}
}

// A replica that has never had a message stands by, but not for itself.
func TestAReplicaIsNotItsOwnStandby(t *testing.T) {
	settings := []string{"ORDERING=queue", world.RetryUnknown}

	runDeferring(t, "4.3.6", amqp.Table{"x-single-active-consumer": true}, settings, func(t *testing.T, w *world.World) {
		r := w.Start("first")
		time.Sleep(time.Minute + time.Second/2)
		w.Publish("a")
		time.Sleep(time.Second / 10)
		r.SetPaused(true)
		time.Sleep(time.Minute)
		w.WantQueue(world.Queue, 0, 1)
	})
}

func TestOnlyAQueueThatCanExpireIsRefreshed(t *testing.T) {
	for name, c := range map[string]struct {
		environ []string
		want    bool
	}{"unchecked": {nil, true}, "checked": {[]string{story.WithManagement}, false}} {
		t.Run(name, func(t *testing.T) {
			runDeferring(t, "4.3.6", nil, c.environ, func(t *testing.T, w *world.World) {
				r := w.Start("first")
				r.SetPaused(true)
				time.Sleep(time.Minute)
				w.Publish("a")
				time.Sleep(time.Hour)
				r.SetPaused(false)
				time.Sleep(time.Second / 2)
				if header := w.Requests()[0].Header; (header.Get("RabbitMQ-Header-X-Acquired-Count") != "") != c.want || story.MostReturns(w) > 0 {
					t.Errorf("headers: %v", header)
				}
			})
		})
	}
}
