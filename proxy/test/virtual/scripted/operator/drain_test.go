package operator

import (
	"net/http"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

func TestADrainPausesAllQueuesAndWaitsForTheirRequests(t *testing.T) {
	const other = "eu/orders"
	world.Run(t, world.Options{Environ: []string{"QUEUES=orders," + other}}, func(t *testing.T, w *world.World) {
		w.Script("a", world.Reply{Delay: 5 * time.Second})
		w.Script("b", world.Reply{Delay: 10 * time.Second})
		r := w.Start("first")
		w.Publish("a")
		w.PublishTo(other, world.Message("b"))
		time.Sleep(time.Second)
		one, another := r.AdminAsync("POST /drain"), r.AdminAsync("POST /drain")
		r.WantMetric(`rabbitonce_queue_paused{why="drain"}`, 2)
		w.Want("ready", len(r.NotReady()) == 0, false)
		w.Publish("c")
		w.PublishTo(other, world.Message("d"))
		w.Until(time.Minute)
		story.WantAnsweredAt(w, one(), "10s")
		story.WantAnsweredAt(w, another(), "10s")
		w.WantQueue(world.Queue, 1, 0)
		r.WantAdmin(story.ResumeRequest, http.StatusOK)
		w.Until(2 * time.Minute)
		w.Want("why it is not ready with one queue consumed", r.NotReady(), []string{})
		r.WantAdmin("DELETE /drain", http.StatusOK)
		time.Sleep(time.Second)
		w.WantRequests("a #1 200", "b #1 200", "c #1 200 @1m", "d #1 200 @2m")
		w.WantSettled()
	})
}

func TestADrainWaitsForARequestWhoseSessionIsLost(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		w.Script("a", world.Reply{Delay: 30 * time.Second})
		r := w.Start("first")
		w.Publish("a")
		time.Sleep(time.Second)
		w.SetDown(world.BrokerAddress, true)
		time.Sleep(time.Second)
		drained := r.AdminAsync("POST /drain")
		w.SetDown(world.BrokerAddress, false)
		time.Sleep(time.Minute)
		story.WantAnsweredAt(w, drained(), "30s")
		w.WantQueue(world.Queue, 1, 0)
		r.WantAdmin("DELETE /drain", http.StatusOK)
		time.Sleep(time.Second)
		w.WantOnce("a")
		w.WantSettled()
	})
}
