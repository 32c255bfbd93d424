package scripted

import (
	"net/http"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/internal/kit/world"
)

// A queue expires only its head, so a short wait behind a long one in the same queue would last as long.
func TestLongWaitsLeaveTheProcessEachByItsLength(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		w.Script("long", world.Reply{Status: 503, Header: http.Header{"Retry-After": {"600"}}})
		w.Script("short", world.Reply{Status: 500}, world.Reply{})
		w.Broker.DeclareExchange("shop", "direct")
		w.Broker.Bind("shop", "order.created", world.Queue)
		w.Start("first", "RETRY_BACKOFF=30s,10m", "PREFETCH=1", "FORWARD_CONCURRENCY=1")
		w.Publish("long")
		w.Until(10 * time.Second)
		w.Broker.Send("shop", "order.created", amqp.Publishing{MessageId: "short", Expiration: "2000", Headers: amqp.Table{"tenant": "t1"}})
		w.Until(20 * time.Second)
		w.Publish("next")
		w.Until(time.Minute)
		w.WantRequests("long #1 503", "short #1 500 @10s", "next #1 200 @20s", "short #2 200 +30s..32s")
		w.WantQueue(world.Queue+".wait.10m", 1, 0)
		for name, want := range map[string]string{
			"Exchange": "shop", "Routing-Key": "order.created", "Header-tenant": "t1", "Header-x-death": "", "Header-x-rabbitonce-parked-exchange": "",
		} {
			w.Want(name, w.Requests("short")[1].Header.Get("RabbitMQ-"+name), want)
		}
		w.WantDeadLetters()
	})
}
