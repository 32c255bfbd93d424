package broker

import (
	"fmt"
	"sync"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/status"
	"rabbitonce/proxy/test/kit/fakebroker"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

// Each limit is one at which check says that the consumers will share connections.
func TestEveryQueueIsConsumedAtALimitOfConnections(t *testing.T) {
	queues := []string{"a", "b", "c", "d"}

	for _, c := range []struct {
		limit    int
		ordering string // of the last queue
	}{{2, "none"}, {3, "none"}, {3, "queue"}} {
		options := world.Options{
			Environ: []string{
				"QUEUES=a,b,c,d", "QUEUE_D_FORWARD_URL=http://late:8080/",
				"QUEUE_D_ORDERING=" + c.ordering, "QUEUE_D_" + world.RetryUnknown,
			},
			Broker: fakebroker.Options{MaxConnections: c.limit},
		}

		world.RunCase(t, fmt.Sprint(c), options, func(_ *testing.T, w *world.World) {
			w.Script("bad", world.Reply{Status: 422})
			w.Start("first")
			time.Sleep(10 * time.Second)
			w.ServeServiceAt("late:8080") // the last queue starts when the others have taken all connections
			time.Sleep(time.Minute)

			w.PublishTo("a", world.Message("bad"))
			time.Sleep(time.Minute)
			w.WantQueue("a.dead", 1, 0)

			for _, queue := range queues {
				w.PublishTo(queue, world.Message(queue))
			}
			time.Sleep(time.Second)
			for _, queue := range queues {
				w.WantQueue(queue, 0, 0)
			}
		})
	}
}

func wantConsumersUndisturbed(w *world.World) {
	w.WantLogged(0, "waiting", "part=consumer")
}

// wantDeadLetterPublished makes the replica open its connection for dead letters.
func wantDeadLetterPublished(w *world.World) {
	w.Script("bad", world.Reply{Status: 422})
	w.Publish("bad")
	time.Sleep(20 * time.Second)
	w.WantQueue(world.DeadLetterQueue, 1, 0)
}

func TestARefreshTakesNoOtherConnection(t *testing.T) {
	for name, options := range map[string]world.Options{
		"of a consumer": story.WithConnectionLimit(4, "QUEUES=orders,b,c", "QUEUE_C_ORDERING=queue", "QUEUE_C_"+world.RetryUnknown),
		"of replies":    story.WithConnectionLimit(2),
	} {
		options.Environ = append(options.Environ, story.WithReplies.Environ...)

		world.RunCase(t, name, options, func(_ *testing.T, w *world.World) {
			story.StartReplying(w)
			ids := world.IDs("call", 40)
			for _, id := range ids {
				time.Sleep(20 * time.Second)
				story.CallWith(w, story.ReplyQueue, id)
			}
			time.Sleep(time.Second)

			w.Want("replies", story.AnsweredCalls(w), ids)
			wantConsumersUndisturbed(w)
		})
	}
}

func TestRepliesGiveWayToAQueueThatWouldExpire(t *testing.T) {
	options := story.WithConnectionLimit(2, story.WithReplies.Environ...)
	options.Arguments = amqp.Table{"x-expires": time.Minute.Milliseconds()}

	world.Run(t, options, func(_ *testing.T, w *world.World) {
		r := story.StartReplying(w)
		time.Sleep(time.Second)
		story.CallWith(w, story.ReplyQueue, "a")
		time.Sleep(time.Second)
		story.WantReplies(r, "sent", 1)

		r.SetPaused(true)
		time.Sleep(time.Second)
		w.Publish("later")
		time.Sleep(5 * time.Minute)
		w.WantQueue(world.Queue, 1, 0)
	})
}

func TestRepliesGiveWayBeforeAConsumer(t *testing.T) {
	options := story.WithConnectionLimit(3, append([]string{"QUEUES=orders,b"}, story.WithReplies.Environ...)...)

	world.Run(t, options, func(_ *testing.T, w *world.World) {
		r := story.StartReplying(w)
		time.Sleep(time.Second)
		story.CallWith(w, story.ReplyQueue, "a")
		time.Sleep(time.Second)
		story.WantReplies(r, "sent", 1)

		wantDeadLetterPublished(w)
		wantConsumersUndisturbed(w)
	})
}

func TestRepliesGiveWayToTheServicesMessages(t *testing.T) {
	world.Run(t, story.WithConnectionLimit(2, story.WithReplies.Environ...), func(t *testing.T, w *world.World) {
		r := story.StartReplying(w, "PUBLISH_TO=shop/#")
		time.Sleep(time.Second)
		story.CallWith(w, story.ReplyQueue, "a")
		time.Sleep(time.Second)
		story.WantReplies(r, "sent", 1)

		var running sync.WaitGroup
		running.Go(func() { r.Outbound.Run(t.Context()) })
		t.Cleanup(running.Wait)
		time.Sleep(time.Second)
		w.Want("publishing", r.Outbound.Status().State, status.PublishingConnected)
	})
}

func TestBindingsGiveWayAndGoOn(t *testing.T) {
	for name, needConnection := range map[string]func(*world.World){
		"to a dead letter": wantDeadLetterPublished,
		"to a reply": func(w *world.World) {
			story.CallWith(w, story.ReplyQueue, "a")
			time.Sleep(time.Second)
			w.Want("replies", story.AnsweredCalls(w), []string{"a"})
		},
	} {
		options := story.WithConnectionLimit(3, "QUEUES=orders,b", "QUEUE_ORDERS_RABBITMQ_BIND=billing/paid,shop/orders.*")

		world.RunCase(t, name, options, func(_ *testing.T, w *world.World) {
			declareExchanges(w)
			story.StartReplying(w, story.WithReplies.Environ...)
			time.Sleep(time.Minute)
			w.Want("connections", len(w.Net.Legs("first", world.BrokerAddress)), 3)

			needConnection(w)
			time.Sleep(time.Minute)
			w.Broker.Unbind("shop", "orders.*", world.Queue)
			time.Sleep(5100 * time.Millisecond)

			wantBound(w)
			w.WantLogged(0, "waiting", "part=bindings")
			wantConsumersUndisturbed(w)
		})
	}
}
