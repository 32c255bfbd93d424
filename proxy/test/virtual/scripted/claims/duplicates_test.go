package claims

import (
	"fmt"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/world"
)

func TestADuplicateOfASuccessIsAckedWithoutARequest(t *testing.T) {
	world.Run(t, world.Options{}.With(world.Fails500), func(t *testing.T, w *world.World) {
		w.Script("retried", world.Reply{Status: 500}, world.Reply{})
		first := w.Start("first")
		w.Publish("a", "retried")
		time.Sleep(time.Minute)
		w.Publish("a", "b", "a", "retried")
		time.Sleep(time.Second)
		first.WantMetric(`rabbitonce_duplicates_total{kind="done"}`, 3)
		first.Kill()
		second := w.Start("second")
		w.Publish("a", "c")
		time.Sleep(time.Second)
		second.WantMetric(`rabbitonce_duplicates_total{kind="done"}`, 1)
		w.WantRequests("a #1 200", "b #1 200", "c #1 200", "retried #1 500", "retried #2 200")
		w.WantSettled()
	})
}

func TestCopiesInOneReplicaWaitForTheFirstAndLetOthersPass(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		w.Script("a", world.Reply{Delay: 3 * time.Second})
		w.Start("first")
		time.Sleep(time.Second)
		w.Publish("a", "a", "a", "b")
		time.Sleep(time.Second)
		w.WantQueue(world.Queue, 0, 3)
		time.Sleep(3 * time.Second)
		w.WantRequests("a #1 200 @1s..1.1s", "b #1 200 @1s..1.1s")
		w.WantSettled()
	})
}

// If the copy were acked, the message would be lost with its holder.
func TestACopyOnAnotherReplicaStaysUntilTheFirstHasSucceeded(t *testing.T) {
	world.Run(t, world.Options{Environ: []string{"FORWARD_CONCURRENCY=1", "RETRY_HOLD=2m"}}, func(t *testing.T, w *world.World) {
		w.Script("a", world.Reply{Delay: 50 * time.Second}) // longer than the lease
		w.Start("first", "PREFETCH=1")
		w.Publish("a", "a")
		time.Sleep(time.Second)
		second := w.Start("second")
		w.Until(49 * time.Second)
		second.WantMetric(`rabbitonce_duplicates_total{kind="busy"}`, 1)
		w.WantQueue(world.Queue, 0, 2)
		time.Sleep(time.Minute)
		w.WantOnce("a")
		w.WantSettled()
	})
}

func TestCopiesDoNotShortenTheBackoff(t *testing.T) {
	world.Run(t, world.Options{Environ: []string{"RETRY_BACKOFF=5s", world.Fails500}}, func(t *testing.T, w *world.World) {
		w.Script("a", world.Reply{Status: 500}, world.Reply{})
		replicas := []*world.Replica{w.Start("first"), w.Start("second")}
		w.Publish("a")
		time.Sleep(time.Second)
		w.Publish("a", "a") // one for each
		time.Sleep(time.Minute)
		for _, r := range replicas {
			r.WantMetric(`rabbitonce_duplicates_total{kind="waiting"}`, 1)
		}
		w.WantRequests("a #1 500", "a #2 200 +4s..5s")
		w.WantSettled()
	})
}

func TestEachQueueOfAFanOutProcessesAnIDOnce(t *testing.T) {
	for name, replicas := range map[string][]string{"one process": {"orders,audit"}, "two processes": {"orders", "audit"}} {
		world.RunCase(t, name, world.Options{Environ: []string{"QUEUES=orders,audit"}}, func(t *testing.T, w *world.World) {
			w.Broker.DeclareExchange("created", "fanout")
			w.Broker.Bind("created", "", "orders")
			w.Broker.Bind("created", "", "audit")
			for _, queues := range replicas {
				w.Start(queues, "QUEUES="+queues)
			}
			for _, id := range []string{"a", "a", "b", "a"} {
				w.Broker.Send("created", "", world.Message(id))
				time.Sleep(time.Second)
			}
			got := map[string]int{}
			for _, r := range w.Requests() {
				got[fmt.Sprint(r.Header.Get("RabbitMQ-Queue"), " ", r)]++
			}
			w.Want("requests", got, map[string]int{"orders a #1 200": 1, "orders b #1 200": 1, "audit a #1 200": 1, "audit b #1 200": 1})
			w.WantSettled()
		})
	}
}
