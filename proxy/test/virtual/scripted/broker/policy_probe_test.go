package broker

import (
	"net/http"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/world"
)

func TestADeclaredExchangeEndsTheRefusalWithoutTheManagementAPI(t *testing.T) {
	options := world.Options{
		Environ:   []string{"DEADLETTER_MODE=reject", world.RetryUnknown},
		Arguments: amqp.Table{"x-dead-letter-exchange": "dlx"},
	}
	world.Run(t, options, func(t *testing.T, w *world.World) {
		w.Handle(world.Always(world.Reply{Status: http.StatusUnprocessableEntity}))
		w.Start("first")
		w.Publish("a")
		time.Sleep(90 * time.Second)
		w.WantQueue(world.Queue, 0, 1)

		must.Succeed(t, w.Broker.Declare("failed", nil))
		w.Broker.DeclareExchange("dlx", "fanout")
		w.Broker.Bind("dlx", "", "failed")
		time.Sleep(90 * time.Second)
		w.WantQueue("failed", 1, 0)
		w.Want("requests", len(w.Requests()), 1)
	})
}
