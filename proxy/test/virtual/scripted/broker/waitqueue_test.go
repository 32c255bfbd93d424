package broker

import (
	"net/http"
	"slices"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

// The wait queue of RETRY_HOLD is only for making room.
func TestAWaitTakesTheLongestWaitQueueThatIsNotTooLong(t *testing.T) {
	world.Run(t, world.Options{}, func(_ *testing.T, w *world.World) {
		w.Start("first", "RETRY_BACKOFF=30s,2m")
		for id, seconds := range map[string]int{"6s": 6, "29s": 29, "31s": 31, "2m": 120, "1h": 3600} {
			w.Script(id, story.DeferredBy(seconds))
			w.Publish(id)
		}
		w.Until(5 * time.Second)
		for queue, want := range map[string][]string{"orders": {"29s", "6s"}, "orders.wait.30s": {"31s"}, "orders.wait.2m": {"1h", "2m"}} {
			w.Want(queue, slices.Sorted(slices.Values(story.IDsInQueue(w, queue))), want)
		}
	})
}

func TestTheOldestWaitThatIsWorthAMoveLeavesHalfThePrefetchFree(t *testing.T) {
	world.Run(t, world.Options{}.With(world.Fails500), func(_ *testing.T, w *world.World) {
		w.Script("short", world.Reply{Status: 500}, world.Reply{})
		w.Start("first", "PREFETCH=4", "FORWARD_CONCURRENCY=1", "RETRY_BACKOFF=400ms,10s", "FORWARD_BRAKE_AFTER=0")
		w.Publish("short")
		w.Handle(world.Always(story.DeferredBy(4)))
		w.Script("m-1", story.DeferredBy(9), world.Reply{}) // too short for the step of 10 s
		for i, id := range world.IDs("m", 4) {
			w.Until([]time.Duration{100, 200, 500, 600}[i] * time.Millisecond)
			w.Publish(id)
		}
		w.Until(4 * time.Second)
		w.Want("waiting here", story.IDsInQueue(w, world.Queue), []string{"m-2", "m-3"})
		w.Want("waiting for RETRY_HOLD", slices.Sorted(slices.Values(story.IDsInQueue(w, "orders.wait.5s"))), []string{"m-0", "m-1"})
		w.Handle(nil)
		w.Until(time.Minute)
		w.WantSettled()
	})
}

func TestMessagesThatWaitHoldUpNoOthers(t *testing.T) {
	world.Run(t, world.Options{}.With(world.Fails500), func(_ *testing.T, w *world.World) {
		bad, good := world.IDs("bad", 20), world.IDs("good", 20)
		for _, id := range bad {
			w.Script(id, world.Reply{Status: 500}, world.Reply{})
		}
		w.Publish(append(bad, good...)...)
		w.Start("first", "PREFETCH=8", "RETRY_BACKOFF=10m", "RETRY_HOLD=10m", "FORWARD_BRAKE_AFTER=0")
		w.Until(5 * time.Second)
		w.Want("requests", []int{len(w.Requests(bad...)), len(w.Requests(good...))}, []int{20, 20})
		w.Until(30 * time.Minute)
		w.Want("requests in the end", len(w.Requests()), 60)
		w.WantFinished()
	})
}

func TestAMessageThatCannotMoveWaitsOnAndTheStatusSaysWhy(t *testing.T) {
	world.Run(t, world.Options{}, func(_ *testing.T, w *world.World) {
		remove := story.SpoilWaitQueue(w, "orders.wait.5s")
		r := w.Start("first", "PREFETCH=4", "FORWARD_CONCURRENCY=1")
		var want []string
		for _, id := range []string{"a", "b", "c", "d"} {
			w.Script(id, story.DeferredBy(4), world.Reply{})
			w.Publish(id)
			time.Sleep(100 * time.Millisecond)
			want = append(want, id+" #1 503", id+" #2 200 +4s..4.8s")
		}
		w.Want("refused declarations, which are those of one try", len(w.Broker.Refusals()), 2)
		w.WantText("the problem", r.Status().Queues[0].WaitQueues.Problem, "delete it when it is empty")
		w.WantLogged(1, "waiting", "part=wait queues")
		w.Until(time.Minute)
		w.WantRequests(want...)
		r.WantMetric("rabbitonce_wait_queue_publishing_up", 1)
		remove()
		w.Handle(world.Always(story.DeferredBy(4)))
		w.Publish("e", "f", "g")
		time.Sleep(3 * time.Second)
		r.WantMetric(story.MovedToWaitQueues, 1)
	})
}

func TestAMoveThatEndsWithItsSessionIsNoFailureOfTheWaitQueue(t *testing.T) {
	var confirms story.ConfirmDelay
	world.Run(t, confirms.Options(), func(_ *testing.T, w *world.World) {
		w.Script("moving", story.DeferredBy(3600))
		w.Script("waiting", story.DeferredBy(20))
		w.Publish("moving", "waiting")
		confirms.Set(time.Hour)
		r := w.Start("first")
		w.Until(3 * time.Second)
		w.Net.Legs(r.Name, world.BrokerAddress)[0].Cut()
		time.Sleep(10 * time.Millisecond)
		r.WantMetric(story.ReturnedToTheQueue, 2)
		w.WantLogged(0, "waiting", "part=wait queues")
	})
}

// A copy has a new count. At the delivery limit, a crash during the request would drop the message.
func TestAMessageThatCameBackOftenFirstMovesToAWaitQueue(t *testing.T) {
	for name, c := range map[string]struct {
		hold    string
		confirm time.Duration
		want    string
	}{
		"a short hold":                {"1s", 0, "a #1 200 @32s"},
		"a hold as long as the queue": {"30s", 0, "a #1 200 @32s"},
		"a longer hold":               {"10m", 0, "a #1 200 @32s"},
		"the broker stalls":           {"5s", 12 * time.Second, "a #1 200 @44s"},
		"the wait queue is stuck":     {"5s", time.Hour, "a #1 200 @15s"},
	} {
		t.Run(name, func(t *testing.T) {
			var confirms story.ConfirmDelay
			world.Run(t, confirms.Options(), func(t *testing.T, w *world.World) {
				w.Publish("a")
				for range broker.ArrivalLimit {
					_, giveBack := story.TakeAsAnotherClient(t, w)
					giveBack()
				}
				confirms.Set(c.confirm)
				w.Began = time.Now()
				w.Start("first", "RETRY_HOLD="+c.hold)
				w.Until(time.Minute)
				w.WantRequests(c.want)
			})
		})
	}
}

// A queue expires only its head, so a short wait behind a long one in the same queue would last as long.
func TestLongWaitsLeaveTheProcessEachByItsLength(t *testing.T) {
	world.Run(t, world.Options{}.With(world.Fails500), func(t *testing.T, w *world.World) {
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
