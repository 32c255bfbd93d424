package broker

import (
	"fmt"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/fakebroker"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

const (
	publishedKey    = "order.created"
	uncheckedReject = "rejecting a message whose routing key has changed"
)

// runRejectingAfterAWait runs a subtest in which each message fails, passes a wait queue, and fails for good. The queue's direct
// dead-letter exchange "dlx" has no binding to the queue "failed" yet.
func runRejectingAfterAWait(t *testing.T, name string, environ []string, test func(*world.World)) {
	t.Helper()
	options := world.Options{
		Environ: append([]string{
			"DEADLETTER_MODE=reject", world.RetryUnknown, "RETRY_BACKOFF=30s", "RETRY_MAX_ATTEMPTS=2", "FORWARD_BRAKE_AFTER=0",
		}, environ...),
		Arguments: amqp.Table{"x-dead-letter-exchange": "dlx"},
	}
	world.RunCase(t, name, options, func(_ *testing.T, w *world.World) {
		w.Broker.DeclareExchange("shop", "topic")
		w.Broker.Bind("shop", "order.*", world.Queue)
		w.Broker.DeclareExchange("dlx", "direct")
		w.Declare("failed", amqp.Table{"x-queue-type": "classic"})
		w.Handle(world.Always(world.Reply{Status: 500}))

		test(w)
		w.Want("deleted messages", len(w.Broker.Drops()), 0)
	})
}

// publishOrder publishes the message "a", and gives it two minutes.
func publishOrder(w *world.World, headers amqp.Table) {
	m := world.Message("a")
	m.Headers = headers
	w.Broker.Send("shop", publishedKey, m)
	time.Sleep(2 * time.Minute)
}

// wantFailedWithKey wants exactly one dead letter.
func wantFailedWithKey(w *world.World, key string) {
	var keys []string
	for _, m := range w.Broker.Messages("failed") {
		keys = append(keys, m.Key)
	}
	w.Want("keys of the dead letters", keys, []string{key})
	w.WantQueue(world.Queue, 0, 0)
}

func TestDeadLetterThatHasWaitedTakesTheKeyThatIsBound(t *testing.T) {
	for name, environ := range map[string][]string{"read": {story.WithManagement}, "unread": nil} {
		for bound, arrivesWith := range map[string]string{publishedKey: publishedKey, world.Queue: world.Queue, "audit": publishedKey} {
			runRejectingAfterAWait(t, name+" "+bound, environ, func(w *world.World) {
				w.Broker.Bind("dlx", bound, "failed")
				r := w.Start("first")
				publishOrder(w, amqp.Table{"CC": []any{"audit"}})

				wantFailedWithKey(w, arrivesWith)
				w.WantRecord("a", 0)
				r.WantMetric(`rabbitonce_deliveries_total{outcome="dead_letter"}`, 1)
				w.WantLogged(1, "dead letter", "id=a")
				w.WantLogged(0, uncheckedReject)
				w.WantLogged(1, "consumers other than rabbitonce", "level=INFO")
			})
		}
	}
}

func TestUnroutableDeadLetterWaitsForEitherBinding(t *testing.T) {
	for name, environ := range map[string][]string{"read": {story.WithManagement}, "unread": nil} {
		for _, key := range []string{publishedKey, world.Queue} {
			runRejectingAfterAWait(t, name+" "+key, environ, func(w *world.World) {
				w.Broker.Bind("dlx", "other", "failed")
				r := w.Start("first")
				publishOrder(w, nil)
				w.WantText("what is missing", fmt.Sprint(r.Status().Missing), "bind", "dlx", `"orders"`)
				time.Sleep(time.Hour)
				restartAfterAMinute(w, r)

				w.Broker.Bind("dlx", key, "failed")
				time.Sleep(20 * time.Minute)
				wantFailedWithKey(w, key)
				w.Want("requests", len(w.Requests()), 2)
			})
		}
	}
}

func TestRejectIsNotHeldUpByAGuess(t *testing.T) {
	for name, c := range map[string]struct {
		environ    []string
		unwritable string
		headers    amqp.Table
		warnings   int
	}{
		"known to route":      {environ: []string{story.WithManagement}, unwritable: "dlx"},
		"no write permission": {unwritable: "dlx", warnings: 1},
		"a delayed message":   {unwritable: "shop", headers: amqp.Table{"x-delay": int64(1000)}, warnings: 1},
	} {
		runRejectingAfterAWait(t, name, c.environ, func(w *world.World) {
			w.Broker.DeclareExchange("dlx", "fanout")
			w.Broker.Bind("dlx", "", "failed")
			w.Broker.ForbidWriting(c.unwritable)
			w.Start("first")
			publishOrder(w, c.headers)

			wantFailedWithKey(w, world.Queue)
			w.WantLogged(c.warnings, uncheckedReject, "id=a", "routing_key=orders")
		})
	}

	runRejectingAfterAWait(t, "only the CC key is bound", []string{story.WithManagement}, func(w *world.World) {
		w.Broker.Bind("dlx", "audit", "failed")
		w.Script("a", world.Reply{Status: 422})
		w.Start("first")
		publishOrder(w, amqp.Table{"CC": []any{"audit"}})
		wantFailedWithKey(w, publishedKey)
	})
}

func TestCopyForTheDeadLetterExchange(t *testing.T) {
	runRejectingAfterAWait(t, "waits for a full queue without flooding the others", nil, func(w *world.World) {
		w.Declare("audit", nil)
		w.Broker.Bind("dlx", publishedKey, "audit")
		w.Broker.Bind("dlx", publishedKey, "failed")
		full := story.Definition{"max-length": 0, "overflow": "reject-publish"}
		w.Broker.SetPolicy(fakebroker.Policy{Name: "full", Pattern: "^failed$", Definition: full})
		w.Start("first")
		publishOrder(w, nil)
		w.Want("at most four copies in two minutes", len(w.Broker.Messages("audit")) <= 4, true)

		w.Broker.ClearPolicy("full", false)
		time.Sleep(10 * time.Minute)
		wantFailedWithKey(w, publishedKey)
	})

	runRejectingAfterAWait(t, "is left to the next replica by a shutdown", nil, func(w *world.World) {
		w.Broker.Bind("dlx", publishedKey, "failed")
		r := w.Start("first")
		time.AfterFunc(20*time.Second, func() { w.Broker.SetAlarm(true) })
		publishOrder(w, nil)
		r.Stop()

		w.Broker.SetAlarm(false)
		w.Start("second")
		time.Sleep(time.Minute)
		w.Want("there is a dead letter", len(w.Broker.Messages("failed")) > 0, true)
		w.Want("requests", len(w.Requests()), 2)
	})

	runRejectingAfterAWait(t, "does not reopen an unknown outcome in a retry loop", []string{"FORWARD_ON_UNKNOWN=deadletter"}, func(w *world.World) {
		w.Declare("delay", amqp.Table{"x-message-ttl": int64(60_000), "x-dead-letter-exchange": "shop"})
		w.Broker.Bind("dlx", publishedKey, "delay")
		w.Script("a", world.Reply{Status: 404}, world.Reply{Status: 504})
		w.Start("first")
		publishOrder(w, nil)
		time.Sleep(10 * time.Minute)

		w.Want("requests", len(w.Requests()), 2)
		w.WantQueue("delay", 1, 0)
	})

	runRejectingAfterAWait(t, "continues the count of rejects", nil, func(w *world.World) {
		w.Broker.Bind("dlx", publishedKey, "failed")
		w.Start("first")
		publishOrder(w, amqp.Table{"x-death": []any{
			amqp.Table{"queue": "delay", "reason": "expired", "count": int64(4)},
			amqp.Table{"queue": world.Queue, "reason": "rejected", "count": int64(4)},
		}})

		var counts []any
		for _, m := range w.Broker.Messages("failed") {
			for _, death := range m.Headers["x-death"].([]any) {
				counts = append(counts, death.(amqp.Table)["queue"], death.(amqp.Table)["count"])
			}
		}
		w.Want("x-death", counts, []any{world.Queue, int64(5), "delay", int64(4)})
	})
}
