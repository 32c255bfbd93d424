package broker

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/dedup"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/world"
)

const (
	gapClosed      = "the dead-letter queue is bound"
	unroutedNotice = `rabbitonce_notice{name="unrouted-retries"}`
)

// runBehindExchange runs a subtest with default settings, in which the source queue has these arguments. The publishers'
// exchange "shop" feeds it by publishedKey. The queue "failed" has no binding yet.
func runBehindExchange(t *testing.T, name string, arguments amqp.Table, test func(*testing.T, *world.World)) {
	t.Helper()
	options := seeking("RETRY_BACKOFF=30s")
	options.Arguments = arguments

	world.RunCase(t, name, options, func(t *testing.T, w *world.World) {
		w.Declare("failed", nil)
		bindVia(w, "shop", "direct", publishedKey, world.Queue)
		test(t, w)
	})
}

func expiringInto(exchange string) amqp.Table {
	return amqp.Table{"x-dead-letter-exchange": exchange, "x-message-ttl": int64(60_000)}
}

func bindVia(w *world.World, exchange, kind, key, queue string) {
	w.Broker.DeclareExchange(exchange, kind)
	w.Broker.Bind(exchange, key, queue)
}

// isDeadLetterQueueBound asks the broker whether an exchange other than the default one leads to that queue.
func isDeadLetterQueueBound(w *world.World) bool {
	request := httptest.NewRequest(http.MethodGet, "/api/queues/%2F/"+world.DeadLetterQueue+"/bindings", http.NoBody)
	request.SetBasicAuth("guest", "guest")
	answer := httptest.NewRecorder()
	w.Broker.Management().ServeHTTP(answer, request)

	return strings.Count(answer.Body.String(), `"source"`) > 1
}

func TestAnExpiredRetryIsKept(t *testing.T) {
	for name, build := range map[string]func(*world.World){
		"direct": func(w *world.World) { bindVia(w, "dlx", "direct", publishedKey, "failed") },
		"topic":  func(w *world.World) { bindVia(w, "dlx", "topic", "order.#", "failed") },
		"behind a fanout exchange": func(w *world.World) {
			w.Broker.DeclareExchange("dlx", "fanout")
			bindVia(w, "second", "direct", publishedKey, "failed")
			w.Broker.BindExchange("dlx", "", "second")
		},
	} {
		runBehindExchange(t, name, expiringInto("dlx"), func(t *testing.T, w *world.World) {
			build(w)
			must.Contain(t, w.Command("check").Stdout, "a replica will bind it")
			w.Want("check has bound", isDeadLetterQueueBound(w), false)

			w.Handle(world.Always(world.Reply{Status: http.StatusServiceUnavailable, Header: http.Header{"Delivery-Action": {"fail"}}}))
			replicas := []*world.Replica{w.Start("first"), w.Start("second")}
			time.Sleep(10 * time.Second)
			w.Want("warnings", warningsOf(w), []string(nil))
			must.Omit(t, w.Command("check").Stdout, "will bind", "warn  queue")

			w.Broker.Send("shop", publishedKey, world.Message("retried"))
			time.Sleep(3 * time.Second)
			for _, r := range replicas {
				r.Stop()
			}
			w.Broker.Send("shop", publishedKey, world.Message("fresh"))
			time.Sleep(5 * time.Minute)

			w.WantQueue("failed", 1, 0)
			w.WantQueue(world.DeadLetterQueue, 1, 0)
			must.Contain(t, w.Command("dead-letters", world.Queue).Stdout, "broker-expired")

			w.Handle(world.Always(world.Reply{Status: http.StatusOK}))
			w.Start("third")
			w.Command("redrive", world.Queue, "--reason", "broker-expired")
			time.Sleep(time.Minute)
			w.WantRecord("retried", dedup.StateDone)
		})
	}
}

func TestASoundDeadLetterExchangeGainsNoBinding(t *testing.T) {
	fixedKey := expiringInto("dlx")
	fixedKey["x-dead-letter-routing-key"] = "dead"

	for name, c := range map[string]struct {
		arguments amqp.Table
		build     func(*world.World)
	}{
		"no exchange": {nil, func(*world.World) {}},
		"fanout":      {expiringInto("dlx"), func(w *world.World) { bindVia(w, "dlx", "fanout", "", "failed") }},
		"all topics":  {expiringInto("dlx"), func(w *world.World) { bindVia(w, "dlx", "topic", "#", "failed") }},
		"headers":     {expiringInto("dlx"), func(w *world.World) { bindVia(w, "dlx", "headers", "", "failed") }},
		"a fixed key": {fixedKey, func(w *world.World) { bindVia(w, "dlx", "direct", "dead", "failed") }},
		"both keys": {expiringInto("dlx"), func(w *world.World) {
			bindVia(w, "dlx", "direct", publishedKey, "failed")
			w.Broker.Bind("dlx", world.Queue, "failed")
		}},
		"an alternate exchange": {expiringInto("dlx"), func(w *world.World) {
			w.Broker.DeclareExchangeWith("dlx", "direct", amqp.Table{"alternate-exchange": "rest"})
			w.Broker.Bind("dlx", publishedKey, "failed")
			bindVia(w, "rest", "fanout", "", "failed")
		}},
		"a retry loop that nothing enters": {amqp.Table{"x-dead-letter-exchange": "dlx"}, addLoopByKey},
	} {
		runBehindExchange(t, name, c.arguments, func(_ *testing.T, w *world.World) {
			c.build(w)
			w.Start("first")
			time.Sleep(15 * time.Minute)

			w.Want("bound", isDeadLetterQueueBound(w), false)
			w.Want("warnings", warningsOf(w), []string(nil))
		})
	}
}

// addLoopByKey returns dead letters with publishedKey after a delay.
func addLoopByKey(w *world.World) {
	w.Declare("delay", amqp.Table{"x-message-ttl": int64(5000), "x-dead-letter-exchange": "shop"})
	bindVia(w, "dlx", "direct", publishedKey, "delay")
}

func TestAGapThatStaysOpenIsANotice(t *testing.T) {
	byKey := func(w *world.World) { bindVia(w, "dlx", "direct", publishedKey, "failed") }
	rejectsInto := amqp.Table{"x-dead-letter-exchange": "dlx"}

	for name, c := range map[string]struct {
		arguments amqp.Table
		build     func(*world.World)
		settings  []string
		why       string
	}{
		"reject mode":  {rejectsInto, byKey, []string{"DEADLETTER_MODE=reject", "FORWARD_ON_UNKNOWN=deadletter"}, "keep its other"},
		"a retry loop": {expiringInto("dlx"), addLoopByKey, nil, "also leads to orders"},
		"a retry loop beside a consumer": {
			rejectsInto, func(w *world.World) { addLoopByKey(w); w.StartOtherConsumer(1, time.Second) }, nil, "also leads to orders",
		},
		"the publishers' exchange": {
			expiringInto("shop"), func(w *world.World) { w.Broker.Bind("shop", publishedKey, "failed") }, nil, "also leads to orders",
		},
		"the publishers' exchange, through another": {
			expiringInto("events"),
			func(w *world.World) {
				bindVia(w, "events", "topic", "audit.#", "failed")
				bindVia(w, "spread", "fanout", "", world.Queue)
				w.Broker.BindExchange("events", "invoice.*", "spread")
			},
			nil, "also leads to orders",
		},
		"a dead-letter queue that returns messages": {
			expiringInto("dlx"),
			func(w *world.World) {
				byKey(w)
				w.Declare(world.DeadLetterQueue, amqp.Table{"x-message-ttl": int64(5000), "x-dead-letter-exchange": ""})
			},
			nil, "would not keep them",
		},
		"the broker fails": {expiringInto("dlx"), func(w *world.World) { byKey(w); w.Broker.TimeOutBindings(true) }, nil, "majority"},
	} {
		runBehindExchange(t, name, c.arguments, func(t *testing.T, w *world.World) {
			c.build(w)
			r := w.Start("first", c.settings...)
			time.Sleep(3 * time.Minute)

			w.Want("bound", isDeadLetterQueueBound(w), false)
			r.WantMetric(unroutedNotice, 1)
			must.Contain(t, fmt.Sprint(w.Logged("drops retried messages")), c.why)

			w.Publish("a", "b")
			time.Sleep(time.Second)
			w.Want("the queue is consumed", len(w.Requests()) > 0, true)
		})
	}
}

func TestTheBindingWaitsUntilAnotherConsumerHasLeft(t *testing.T) {
	for name, singleActive := range map[string]bool{"beside it": false, "standing by": true} {
		arguments := amqp.Table{"x-dead-letter-exchange": "dlx", "x-single-active-consumer": singleActive}

		runBehindExchange(t, name, arguments, func(t *testing.T, w *world.World) {
			bindVia(w, "dlx", "direct", publishedKey, "failed")
			stopOther := w.StartOtherConsumer(1, time.Second)
			must.Contain(t, w.Command("check").Stdout, "warn  queue orders", "no consumer but its replicas")

			r := w.Start("first")
			time.Sleep(10 * time.Minute)
			w.Want("bound beside the consumer", isDeadLetterQueueBound(w), false)
			r.WantMetric(unroutedNotice, 1)

			stopOther()
			time.Sleep(90 * time.Second)
			w.Want("bound afterwards", isDeadLetterQueueBound(w), true)
			w.WantLogged(1, "a danger to messages has ended")

			w.Broker.Delete(world.DeadLetterQueue)
			time.Sleep(90 * time.Second)
			w.Want("bound after a deletion", isDeadLetterQueueBound(w), true)
			w.WantLogged(2, gapClosed)
		})
	}
}

func TestTheAdviceAfterAStopNamesBothQueuesOfExpiredMessages(t *testing.T) {
	runBehindExchange(t, "a pause", expiringInto("dlx"), func(t *testing.T, w *world.World) {
		bindVia(w, "dlx", "direct", publishedKey, "failed")
		r := w.Start("first")
		time.Sleep(10 * time.Second)

		r.SetPaused(true)
		w.Broker.Send("shop", publishedKey, world.Message("a"))
		time.Sleep(3 * time.Minute)
		must.Contain(t, fmt.Sprint(w.Logged("may have dropped")), "--from failed ", "--from orders.dead ")
	})
}
