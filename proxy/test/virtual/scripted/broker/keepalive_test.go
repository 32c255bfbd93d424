package broker

import (
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/fakebroker"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

func TestAutoDeleteQueueOutlivesAnOutageAndAPause(t *testing.T) {
	for name, c := range map[string]struct {
		ordering  string
		arguments amqp.Table
		pause     time.Duration
	}{
		"unordered":                    {"none", nil, time.Minute},
		"ordered":                      {"queue", nil, time.Minute},
		"single active":                {"queue", story.SingleActive, time.Minute},
		"beyond the consumer timeouts": {"queue", nil, 35 * time.Minute},
	} {
		world.RunCase(t, name, story.OrderedBy(c.ordering, nil), func(t *testing.T, w *world.World) {
			story.DeclareAutoDelete(t, w, c.arguments, world.Queue)
			r := w.Start("first")
			time.Sleep(time.Second)
			story.WantRiskReported(w, r, "without auto-delete")
			w.SetDown(world.ServiceAddress, true)
			orders := world.IDs("order", 30)
			w.Publish(orders...)
			time.Sleep(time.Minute)
			r.SetPaused(true)
			time.Sleep(c.pause)
			w.SetDown(world.ServiceAddress, false)
			r.SetPaused(false)
			time.Sleep(time.Minute)
			if w.WantOnce(orders...); c.ordering == "queue" && c.pause == time.Minute {
				story.WantInOrder(w, orders)
			}
			w.WantSettled()
		})
	}
}

func TestAutoDeleteQueueOutlivesARolloutWithoutAService(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		story.DeclareAutoDelete(t, w, nil, world.Queue)
		old := w.Start("old")
		time.Sleep(time.Second)
		old.SetPaused(true)
		w.SetDown(world.ServiceAddress, true)
		w.Start("new")
		time.Sleep(2 * time.Second)
		w.Want("consumers", w.Broker.Consumers(world.Queue), 2)
		w.Publish("a", "b", "c")
		old.Terminate()
		time.Sleep(time.Minute)
		w.SetDown(world.ServiceAddress, false)
		time.Sleep(time.Minute)
		w.WantOnce("a", "b", "c")
		w.WantSettled()
	})
}

// The limit of 2 would drop a message that every refresh simply returned.
func TestExpiringQueuesAreKept(t *testing.T) {
	for _, version := range []string{"3.10.8", "4.0.5", "4.3.6"} {
		t.Run(version, func(t *testing.T) {
			limited := amqp.Table{"x-delivery-limit": int64(2), "x-expires": int64(15_000)}
			world.Run(t, world.Options{Arguments: limited, Broker: fakebroker.Options{Version: version}}, func(t *testing.T, w *world.World) {
				w.Broker.SetPolicy(fakebroker.Policy{Name: "p", Pattern: `^orders\.`, Definition: map[string]any{"expires": 15_000}})
				w.Declare(world.DeadLetterQueue, amqp.Table{"x-delivery-limit": int64(2)})
				w.Script("waits", world.Reply{Status: 500})
				w.Script("rejected", world.Reply{Status: 400})
				r := w.Start("first", "RETRY_BACKOFF=10m", world.Fails500)
				w.Publish("waits", "rejected")
				w.Until(5 * time.Second)
				if r.SetPaused(true); version == "4.0.5" { // every refresh would count as a return
					story.WantRiskReported(w, r, "even while replicas run")
					return
				}
				time.Sleep(time.Second)
				w.Publish("later")
				w.Until(2 * time.Minute)
				r.SetPaused(false)
				time.Sleep(time.Second)
				w.WantDone("later")
				w.WantDeadLetters("rejected rejected")
				w.Want("waiting messages", len(w.Broker.Messages(world.Queue+".wait.10m")), 1)
				story.WantRiskReported(w, r, "without x-expires")
				w.Broker.Delete(world.DeadLetterQueue)
				time.Sleep(6 * time.Second)
				story.WantRiskReported(w, r, world.DeadLetterQueue+" had messages and has disappeared")
			})
		})
	}
}

// RabbitMQ 3.10 sends no basic.cancel if a queue is deleted and declared again at once.
func TestConsumerThatTheBrokerForgotIsReplaced(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		story.EditFrames(w, func(f story.ClientFrame) []byte {
			if !f.Consumes(world.Queue) || w.Elapsed() > time.Second {
				return f
			}
			tag := f[14+len(world.Queue):]
			return append(f, f.Method(30, append(tag[:1+tag[0]:1+tag[0]], 1)...)...) // basic.cancel without an answer
		})
		w.Start("first")
		w.Until(time.Second)
		w.Publish("a")
		w.Until(time.Minute)
		w.WantRequests("a #1 200 @12s..12.3s")
	})
}
