package claims

import (
	"net/http"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/dedup"
	"rabbitonce/proxy/test/kit/world"
)

func TestByDefaultRabbitonceCutsNoSlowRequestOff(t *testing.T) {
	for name, disturb := range map[string]func(*world.World, *world.Replica){
		"SIGTERM": func(_ *world.World, r *world.Replica) {
			r.Stop()
			r.StartAgain()
		},
		"an outage of the store": func(w *world.World, _ *world.Replica) {
			w.SetStoreDown(true)
			time.Sleep(time.Minute)
			w.SetStoreDown(false)
		},
	} {
		world.RunCase(t, name, world.Options{}, func(_ *testing.T, w *world.World) {
			ids := world.IDs("m", 8)
			w.Handle(world.Always(world.Reply{Delay: 58 * time.Second}))
			r := w.Start("first")

			w.Publish(ids...)
			time.Sleep(time.Second)
			disturb(w, r)
			time.Sleep(10 * time.Minute)

			w.WantOnce(ids...)
			w.WantFinished()
		})
	}
}

func TestByDefaultALostRecordDoesNotEndADoubt(t *testing.T) {
	world.Run(t, world.Options{}, func(_ *testing.T, w *world.World) {
		w.Start("first")

		waitingCopy := world.Message("a")
		waitingCopy.Headers = amqp.Table{"x-rabbitonce-parked-outcome-unknown": true}
		w.PublishTo(world.Queue, waitingCopy)
		time.Sleep(time.Minute)

		w.WantRequests()
		w.WantFinished("a unknown-outcome")
		w.WantRecord("a", dedup.StateDead)
	})
}

func TestByDefaultARecordThatIsLostDuringARequestCausesNoRepeat(t *testing.T) {
	for name, reply := range map[string]world.Reply{
		"the answer is a 502":     {Status: http.StatusBadGateway, Delay: 3 * time.Second},
		"the lost lease cuts off": {Delay: 50 * time.Second},
	} {
		world.RunCase(t, name, world.Options{}, func(_ *testing.T, w *world.World) {
			w.Script("a", reply)
			r := w.Start("first")

			w.Publish("a")
			time.Sleep(time.Second)
			r.WantAdmin("DELETE /queues/orders/messages/a?force=true", http.StatusOK)
			time.Sleep(10 * time.Minute)

			w.Want("requests", len(w.Requests()), 1)
			w.WantFinished("a unknown-outcome")
		})
	}
}
