package options

import (
	"context"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/broker/republish"
	"rabbitonce/proxy/test/kit/fakebroker"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

// troubledService takes 100 ms. It fails some messages twice, defers some, rejects order-10, and leaves the outcome of order-16 unknown.
func troubledService(r world.Request) world.Reply {
	reply := world.Reply{Delay: 100 * time.Millisecond, Drop: r.ID == "order-16" && r.Earlier == 0}
	switch {
	case r.ID == "order-10":
		reply.Status = 422
	case strings.HasSuffix(r.ID, "3") && r.Earlier < 2:
		reply.Status = 500
	case strings.HasSuffix(r.ID, "7") && r.Earlier == 0:
		reply.Status, reply.Header = 429, map[string][]string{"Retry-After": {"1"}}
	}
	return reply
}

func TestOrderSurvivesRetriesRestartsAndLostConnections(t *testing.T) {
	for _, kind := range []string{"quorum", "classic"} {
		world.RunCase(t, kind, story.OrderedBy("queue", amqp.Table{"x-queue-type": kind}), func(t *testing.T, w *world.World) {
			w.Handle(troubledService)
			orders := world.IDs("order", 60)
			for i, id := range orders {
				if w.Publish(id); i%15 == 0 {
					w.Publish(id, orders[i/2]) // duplicates
				} else if i == 11 {
					w.Publish("")
				}
			}
			first := w.Start("first")
			w.AwaitRequest("order-12", 1)
			first.Stop()
			second := w.Start("second")
			w.AwaitRequest("order-25", 1)
			second.Kill()
			w.Start("third")
			for _, id := range []string{"order-35", "order-43", "order-51"} {
				w.AwaitRequest(id, 1)
				if id == "order-43" {
					time.Sleep(time.Second / 2) // it waits for its next attempt
				}
				story.CutFromBroker(w, "third")
			}
			time.Sleep(time.Minute)
			story.WantInOrder(w, orders)
			w.Want("requests of a duplicate", len(w.Requests("order-15")), 1)
			w.WantDeadLetters("order-10 rejected", "missing-id")
			w.Want("the first dead letter", w.Broker.Messages(world.DeadLetterQueue)[0].ID, "order-10")
			w.WantSettled()
		})
	}
}

// A consumer that is cancelled before its messages are settled would let the broker send the next ones to a standby replica.
func TestOrderSurvivesChangesOfTheActiveReplica(t *testing.T) {
	for ordering, keys := range map[string][]string{"queue": {"order"}, "key:header:customer": {"order", "b", "c"}} {
		world.RunCase(t, ordering, story.OrderedBy(ordering, story.SingleActive), func(t *testing.T, w *world.World) {
			w.Handle(troubledService)
			w.Script("order-8", world.Reply{Delay: 4 * time.Second})
			w.Script("order-30", world.Reply{Delay: 4 * time.Second})
			var replicas []*world.Replica
			for _, name := range []string{"first", "second", "third", "fourth"} {
				replicas = append(replicas, w.Start(name))
				time.Sleep(time.Second)
			}
			publishKeyed(w, 40, keys)
			w.AwaitRequest("order-8", 1)
			replicas[0].Terminate()
			w.AwaitRequest("order-20", 1)
			replicas[1].Kill()
			w.AwaitRequest("order-30", 1)
			story.CutFromBroker(w, "third") // its request continues while the fourth has the message
			time.Sleep(2 * time.Minute)
			for _, key := range keys {
				story.WantInOrder(w, world.IDs(key, 40))
			}
			w.Want("requests", fmt.Sprint(w.Requests("order-8", "order-30")), "[order-8 #1 200 order-30 #1 200]")
			w.Want("the fourth found it busy", replicas[3].Metric(`rabbitonce_duplicates_total{kind="busy"}`) > 0, true)
			w.WantFinished("order-10 rejected")
		})
	}
}

// publishKeyed publishes n messages of each customer in turns, with the IDs of world.IDs.
func publishKeyed(w *world.World, n int, customers []string) {
	for i := range n {
		for _, customer := range customers {
			m := world.Message(fmt.Sprint(customer, "-", i))
			m.Headers = amqp.Table{"customer": customer}
			w.PublishTo(world.Queue, m)
		}
	}
}

func TestBlockedKeyHoldsUpNoOther(t *testing.T) {
	world.Run(t, story.OrderedBy("key:header:customer", nil), func(t *testing.T, w *world.World) {
		w.Handle(troubledService)
		w.Script("blocked-0", world.Reply{Status: 503})
		customers := []string{"a", "b", "c", "d", "blocked"}
		publishKeyed(w, 10, customers)
		w.Start("first", "PREFETCH=200", "FORWARD_CONCURRENCY=5")
		w.Until(time.Minute)
		w.WantQueue(world.Queue, 0, 10)
		w.Script("blocked-0", world.Reply{})
		w.Until(2 * time.Minute)
		for _, customer := range customers {
			w.WantDuration("the start of "+customer, w.Requests(customer + "-0")[0].At.Sub(w.Began), "0s..100ms") // the very first goes alone
			story.WantInOrder(w, world.IDs(customer, 10))
		}
		w.WantFinished()
	})
}

// The broker has dropped the first replica, which does not know yet, and works on the messages that the second has too.
func TestOrderSurvivesAReplicaThatIsCutOffWithoutNotice(t *testing.T) {
	world.Run(t, story.OrderedBy("queue", story.SingleActive), func(t *testing.T, w *world.World) {
		w.Handle(world.Always(world.Reply{Delay: time.Second}))
		connected, drop := context.WithCancel(t.Context())
		w.Net.Serve(world.BrokerAddress, func(conn net.Conn) {
			if conn.RemoteAddr().String() == "first" {
				defer context.AfterFunc(connected, func() { _ = conn.Close() })()
			}
			w.Broker.Serve(conn)
		})
		w.Start("first")
		time.Sleep(time.Second)
		second := w.Start("second")
		orders := world.IDs("order", 30)
		w.Publish(orders...)
		w.AwaitRequest("order-5", 1)
		for _, leg := range w.Net.Legs("first", world.BrokerAddress) {
			leg.Lose()
		}
		drop()
		time.Sleep(time.Minute)
		w.Want("the second found it busy", second.Metric(`rabbitonce_duplicates_total{kind="busy"}`) > 0, true)
		story.WantInOrder(w, orders)
		w.WantOnce(orders...)
		w.WantSettled()
	})
}

func TestOrderedQueueIsHandedOverWhenItsServiceStops(t *testing.T) {
	world.Run(t, story.OrderedBy("queue", story.SingleActive), func(t *testing.T, w *world.World) {
		w.Handle(world.Always(world.Reply{Delay: 100 * time.Millisecond, Header: map[string][]string{"Connection": {"close"}}}))
		w.ServeServiceAt("other:8080")
		first := w.Start("first", "FORWARD_URL=http://other:8080/messages")
		time.Sleep(time.Second)
		w.Start("second")
		time.Sleep(5 * time.Second)
		orders := world.IDs("order", 30)
		w.Publish(orders...)
		w.AwaitRequest("order-5", 1)
		w.Net.Refuse("other:8080", true)
		time.Sleep(time.Minute)
		first.WantState("waiting", "service")
		next := w.AwaitRequest("order-6", 1)
		w.Want("the replicas of order-5 and order-6", w.Requests("order-5")[0].Replica+" "+next.Replica, "first second")
		w.WantDuration("the hand-over", next.At.Sub(w.Began), "6.8s..8s")
		story.WantInOrder(w, orders)
		w.WantOnce(orders...)
		w.WantSettled()
	})
}

func TestOrderedQueueIsNotHandedOverNearItsDeliveryLimit(t *testing.T) {
	options := story.OrderedBy("queue", amqp.Table{"x-single-active-consumer": true, "x-delivery-limit": int64(5)})

	world.Run(t, options, func(t *testing.T, w *world.World) {
		w.Script("a", world.Reply{Status: 503})
		w.Publish("a", "b", "c")
		active := w.Start("first")
		time.Sleep(time.Second)
		standby := w.Start("second")
		for _, handsOver := range []bool{true, true, false} {
			time.Sleep(10 * time.Second)
			active.SetPaused(true)
			time.Sleep(10 * time.Second)
			w.Want("the standby replica has the messages", standby.Metric(`rabbitonce_waiting`) > 0, handsOver)
			active.SetPaused(false)
			active, standby = standby, active
		}
		w.Script("a", world.Reply{})
		time.Sleep(5 * time.Second)
		story.WantInOrder(w, []string{"a", "b", "c"})
		w.WantDone("a", "b", "c")
	})
}

func TestOrderedQueueReturnsNothingInPausesAndOutages(t *testing.T) {
	for version, c := range map[string]struct {
		arguments amqp.Table
		remedy    string
	}{
		"3.13.7": {amqp.Table{"x-delivery-limit": int64(20)}, "without x-delivery-limit"},
		"4.3.6":  {nil, "a second policy would replace the first"},
	} {
		t.Run(version, func(t *testing.T) {
			options := story.OrderedBy("queue", c.arguments)
			options.Broker.Version = version
			world.Run(t, options, func(t *testing.T, w *world.World) {
				w.Script("a", world.Reply{Status: 503})
				w.Publish("a", "b", "c")
				r := w.Start("first")
				for range 22 {
					time.Sleep(1500 * time.Millisecond)
					r.SetPaused(true)
					time.Sleep(10 * time.Millisecond)
					before := len(w.Requests())
					time.Sleep(3 * time.Second)
					w.Want("requests at the end of a pause", len(w.Requests()), before)
					r.SetPaused(false)
				}
				story.WantRiskReported(w, r, c.remedy)
				w.Want("a request after each pause", len(w.Requests()) >= 22, true)
				w.SetDown(world.ServiceAddress, true)
				time.Sleep(time.Minute)
				w.Script("a", world.Reply{})
				w.SetDown(world.ServiceAddress, false)
				time.Sleep(time.Minute)
				story.WantInOrder(w, []string{"a", "b", "c"})
				w.WantDone("a", "b", "c")
				w.Want("the delivery count", w.AwaitRequest("c", 1).Header.Get("RabbitMQ-Header-X-Delivery-Count"), "")
				r.WantMetric(`rabbitonce_deliveries_total{outcome="returned"}`, 0)

				r.SetPaused(true)
				time.Sleep(time.Second)
				w.Publish("held")
				time.Sleep(time.Second)
				r.WantMetric(`rabbitonce_waiting`, 1)
				r.Terminate()
				time.Sleep(time.Second)
				w.WantQueue(world.Queue, 1, 0)
			})
		})
	}
}

// A success that still waits for the store must not block its successor, in a queue that continues without the store.
func TestOrderedQueueContinuesWithoutTheStore(t *testing.T) {
	world.Run(t, story.OrderedBy("queue", nil), func(t *testing.T, w *world.World) {
		w.Script("a", world.Reply{Delay: 2 * time.Second})
		w.Start("first", "DEDUP_ON_STORE_DOWN=forward")
		w.Publish("a", "b")
		w.Until(time.Second)
		w.SetStoreDown(true)
		w.Until(time.Minute)
		w.WantRequests("a #1 200 @0s", "b #1 flagged 200 @2s..7s") // when the lease of a has ended
		w.WantSettled()
	})
}

func TestOrderedQueueIsDeclaredWithASingleActiveConsumer(t *testing.T) {
	options := world.Options{NoQueue: true, Broker: fakebroker.Options{Version: "4.3.6"}}.With(world.RetryUnknown)

	world.Run(t, options, func(t *testing.T, w *world.World) {
		w.Start("first", "ORDERING=queue", "RABBITMQ_DECLARE=true")
		time.Sleep(time.Second)
		w.Want("queues", w.Broker.Queues(), []string{world.Queue})
		w.Declare(world.Queue, amqp.Table{"x-single-active-consumer": true, "x-delivery-limit": int64(-1)}) // refused if they differ
	})
}

func TestWhichMessagesShareAnOrderingKey(t *testing.T) {
	type message = amqp.Publishing
	numbered := func(n any) message { return message{Headers: amqp.Table{"n": n}} }
	elsewhere := func(body string) message {
		return republish.DelayedCopy(&broker.Delivery{Exchange: "shop", RoutingKey: "created", Body: []byte(body)}, time.Unix(0, 0))
	}
	redriven := message{Body: []byte("x"), Headers: amqp.Table{
		"x-rabbitonce-dead-id": "0011223344556677", "x-rabbitonce-queue": "orders", "x-rabbitonce-exchange": "shop", "x-rabbitonce-routing-key": "created",
	}}
	for name, c := range map[string]struct {
		ordering      string
		first, second message
		same          bool
	}{
		"queue":                  {"queue", message{}, message{}, true},
		"same key":               {"key:correlation-id", message{CorrelationId: "k"}, message{CorrelationId: "k"}, true},
		"other key":              {"key:correlation-id", message{CorrelationId: "k"}, message{CorrelationId: "K"}, false},
		"number or text":         {"key:header:n", numbered(int32(7)), numbered("7"), true},
		"without a key":          {"key:header:n", numbered(" "), message{}, true},
		"with and without a key": {"key:header:n", numbered("x"), message{}, false},
		"pointer":                {"key:json:/c", message{Body: []byte(`{"c":"1","d":2}`)}, message{Body: []byte(`{"c":"1"}`)}, true},
		"back from a wait queue and from the dead letters": {"key:hash", elsewhere("x"), redriven, true},
		"another body":  {"key:hash", elsewhere("x"), elsewhere("y"), false},
		"another route": {"key:hash", elsewhere("x"), message{Body: []byte("x")}, false},
	} {
		world.RunCase(t, name, world.Options{}.With(world.RetryUnknown), func(_ *testing.T, w *world.World) {
			w.Script("a", world.Reply{Status: 500}, world.Reply{Delay: time.Second})
			w.Start("first", "ORDERING="+c.ordering, "RETRY_BACKOFF=1m")
			c.first.MessageId, c.second.MessageId = "a", "b"
			w.PublishTo(world.Queue, c.first, c.second)
			time.Sleep(2 * time.Minute)
			w.WantRequests("a #1 500", "a #2 200", "b #1 200")
			w.Want("b waited for the end of a", !w.Requests("b")[0].At.Before(w.Requests("a")[1].Ended), c.same)
			w.WantSettled()
		})
	}
}

// Another queue's failure can close a shared connection, and an ordered queue has no remedy for what that costs.
func TestOrderedQueuesShareNoConnection(t *testing.T) {
	for ordering, shares := range map[string]bool{"none": true, "queue": false} {
		options := world.Options{Environ: []string{"QUEUES=a,b,c,d,e", "ORDERING=" + ordering, world.RetryUnknown}}

		world.RunCase(t, ordering, options, func(_ *testing.T, w *world.World) {
			r := w.Start("first")
			time.Sleep(time.Second)
			most := 0
			for _, leg := range w.Net.Legs(r.Name, world.BrokerAddress) {
				before := len(w.Logged("waiting", "part=consumer"))
				leg.Cut()
				time.Sleep(10 * time.Millisecond)
				most = max(most, len(w.Logged("waiting", "part=consumer"))-before)
			}
			w.Want("ORDERING="+ordering+": one cut ends several consumers", most > 1, shares)
		})
	}
}
