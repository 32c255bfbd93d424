package scripted

import (
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/internal/kit/world"
	"rabbitonce/proxy/republish"
)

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
		t.Run(name, func(t *testing.T) {
			world.Run(t, world.Options{}, func(_ *testing.T, w *world.World) {
				w.Script("a", world.Reply{Status: 500}, world.Reply{Delay: time.Second})
				w.Start("first", "ORDERING="+c.ordering, "RETRY_BACKOFF=1m")
				c.first.MessageId, c.second.MessageId = "a", "b"
				w.PublishTo(world.Queue, c.first, c.second)
				time.Sleep(2 * time.Minute)
				w.WantRequests("a #1 500", "a #2 200", "b #1 200")
				w.Want("b waited for the end of a", !w.Requests("b")[0].At.Before(w.Requests("a")[1].Ended), c.same)
				w.WantSettled()
			})
		})
	}
}

// Another queue's failure can close a shared connection, and an ordered queue has no remedy for what that costs.
func TestOrderedQueuesShareNoConnection(t *testing.T) {
	for ordering, shares := range map[string]bool{"none": true, "queue": false} {
		world.Run(t, world.Options{Environ: []string{"QUEUES=a,b,c,d,e", "ORDERING=" + ordering}}, func(_ *testing.T, w *world.World) {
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
