package broker

import (
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/broker/policy"
	"rabbitonce/proxy/test/kit/fakebroker"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

// runBesideSubscribers runs a subtest in which the source queue shares the topic exchange "shop" with the queue "billing".
// The topic exchange "dlx" and the queues "failed" and "audit" have no bindings yet.
func runBesideSubscribers(t *testing.T, name string, arguments amqp.Table, test func(*world.World)) {
	t.Helper()
	world.RunCase(t, name, world.Options{Arguments: arguments}, func(_ *testing.T, w *world.World) {
		for _, queue := range []string{"billing", "failed", "audit"} {
			w.Declare(queue, nil)
		}
		w.Broker.DeclareExchange("dlx", "topic")
		w.Broker.DeclareExchange("shop", "topic")
		w.Broker.Bind("shop", "order.*", "billing")
		w.Broker.Bind("shop", "order.*", world.Queue)

		test(w)
	})
}

// addRetryLoop returns dead letters through "shop", with the key that they have.
func addRetryLoop(w *world.World) {
	w.Declare("delay", amqp.Table{"x-message-ttl": int64(60_000), "x-dead-letter-exchange": "shop"})
	w.Broker.Bind("dlx", "#", "delay")
}

// wantDangers starts a replica, which must warn of n dangers, all with these texts.
func wantDangers(w *world.World, replica string, n int, texts ...string) {
	r := w.Start(replica, story.WithManagement)
	time.Sleep(time.Second)
	r.Stop()

	warnings := w.Logged(policy.RiskMessage, "by="+replica)
	w.Want("dangers", len(warnings), n)
	for _, warning := range warnings {
		w.WantText("the warning", warning.Fields["risk"].(string)+": "+warning.Fields["hint"].(string), texts...)
	}
}

func TestMissingBindingIsNamedOnASharedExchange(t *testing.T) {
	toDLX := amqp.Table{"x-dead-letter-exchange": "dlx"}
	const closeLoop = `bind the queue orders to the exchange shop with the routing key "orders"`

	runBesideSubscribers(t, "a retry loop", toDLX, func(w *world.World) {
		addRetryLoop(w)
		wantDangers(w, "before", 1, closeLoop)

		w.Broker.Bind("shop", world.Queue, world.Queue)
		wantDangers(w, "after", 0)
	})

	runBesideSubscribers(t, "a retry loop beside a catch-all queue", toDLX, func(w *world.World) {
		addRetryLoop(w)
		w.Broker.Bind("shop", "#", "audit")
		wantDangers(w, "before", 1, closeLoop)

		w.Broker.Bind("shop", world.Queue, world.Queue)
		wantDangers(w, "after", 0)
	})

	for _, chosen := range []string{"failed", "audit"} {
		runBesideSubscribers(t, "dead letters beside a catch-all queue, for "+chosen, toDLX, func(w *world.World) {
			w.Broker.Bind("dlx", "order.#", "failed")
			w.Broker.Bind("dlx", "#", "audit")
			wantDangers(w, "before", 1, "only to the queue audit", `bind the queue failed to the exchange dlx with the routing key "orders"`)

			w.Broker.Bind("dlx", world.Queue, chosen)
			wantDangers(w, "after", 0)
		})
	}

	runBesideSubscribers(t, "but not for a queue that takes only some keys", toDLX, func(w *world.World) {
		w.Broker.Bind("dlx", "#", "failed")
		w.Broker.Bind("dlx", "order.paid", "audit")
		wantDangers(w, "first", 0)
	})
}

func TestDelayQueueThatExpiresIsADanger(t *testing.T) {
	arguments := amqp.Table{"x-dead-letter-exchange": "dlx", "x-message-ttl": int64(60_000)}
	runBesideSubscribers(t, "on the way to the dead letters", arguments, func(w *world.World) {
		w.Declare("delay", amqp.Table{
			"x-message-ttl":             int64(60_000),
			"x-expires":                 int64(600_000),
			"x-dead-letter-exchange":    "",
			"x-dead-letter-routing-key": "failed",
		})
		w.Broker.Bind("dlx", "#", "delay")
		wantDangers(w, "first", 1, "the queue delay", "x-expires")
	})
}

func TestRemediesSpareOtherQueues(t *testing.T) {
	runBesideSubscribers(t, "a delay queue", amqp.Table{"x-dead-letter-exchange": "dlx", "x-message-ttl": int64(60_000)}, func(w *world.World) {
		addRetryLoop(w)
		w.Broker.Bind("shop", world.Queue, world.Queue)
		w.Broker.Unbind("shop", "order.*", "billing")
		wantDangers(w, "first", 1, "let it and every delay queue that feeds it run empty")
	})

	runBesideSubscribers(t, "those that share a policy", nil, func(w *world.World) {
		w.Broker.Bind("shop", publishedKey, world.Queue)
		w.Broker.SetPolicy(fakebroker.Policy{Name: "all", Pattern: ".*", Definition: story.Definition{"dead-letter-exchange": ""}})
		wantDangers(w, "first", 1, "set dead-letter-routing-key", "in a policy for ^orders$", "higher priority")
	})
}

func TestDeadLetterIsNeverPublishedAsANewEvent(t *testing.T) {
	runBesideSubscribers(t, "an unread policy sets the key", amqp.Table{"x-dead-letter-exchange": "shop"}, func(w *world.World) {
		w.Broker.SetPolicy(fakebroker.Policy{Name: "key", Pattern: "^orders$", Definition: story.Definition{"dead-letter-routing-key": "dead"}})
		w.Broker.Bind("shop", "dead", "failed")
		w.Handle(world.Always(world.Reply{Status: 500}))
		w.Start("first", "DEADLETTER_MODE=reject", world.RetryUnknown, "RETRY_BACKOFF=30s", "RETRY_MAX_ATTEMPTS=2")
		publishOrder(w, nil)

		w.WantQueue("billing", 1, 0)
		wantFailedWithKey(w, "dead")
	})
}

func TestDefaultDeliveryLimitInARetryLoopIsADanger(t *testing.T) {
	for version, dangers := range map[string]int{"3.10.8": 0, "4.3.6": 1} {
		t.Run(version, func(t *testing.T) {
			runDeferring(t, version, amqp.Table{"x-dead-letter-exchange": "dlx"}, nil, func(_ *testing.T, w *world.World) {
				w.Broker.DeclareExchange("dlx", "topic")
				w.Broker.DeclareExchange("shop", "topic")
				w.Broker.Bind("shop", "#", world.Queue)
				addRetryLoop(w)
				wantDangers(w, "first", dangers, "default delivery-limit of 20", "cycle", `"delivery-limit":-1`)
			})
		})
	}
}
