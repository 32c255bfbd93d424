package brake

import (
	"slices"
	"strings"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/world"
)

func TestConcurrencyDoublesEachTimeTheServiceComesUp(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		w.Handle(world.Always(world.Reply{Delay: 5 * time.Second}))
		w.SetDown(world.ServiceAddress, true)
		w.Start("first", "FORWARD_CONCURRENCY=32", "PREFETCH=64", "FORWARD_BRAKE_AFTER=0")
		batches := [][]string{world.IDs("start", 32), world.IDs("restart", 32)}
		for _, batch := range batches {
			w.Publish(batch...)
			time.Sleep(2 * time.Second)
			w.SetDown(world.ServiceAddress, false)
			time.Sleep(time.Minute)
			ups, requests := w.Logged("up", "part=service"), w.Requests(batch...)
			for n, at := range map[int]string{1: "0s", 2: "100ms", 3: "200ms", 5: "300ms", 9: "400ms", 17: "500ms", 32: "500ms"} {
				w.WantDuration("the start of "+requests[n-1].ID, requests[n-1].At.Sub(ups[len(ups)-1].At), at)
			}
			w.SetDown(world.ServiceAddress, true)
		}
		w.WantOnce(slices.Concat(batches...)...)
		w.WantSettled()
	})
}

// An idle queue saves up no more than a fifth of a second.
func TestEachQueueKeepsItsOwnRate(t *testing.T) {
	world.Run(t, world.Options{Environ: []string{"QUEUES=orders,slow"}}, func(t *testing.T, w *world.World) {
		w.Start("first", "FORWARD_RATE=20", "QUEUE_SLOW_FORWARD_RATE=4", "FORWARD_CONCURRENCY=2")
		for _, ids := range [][]string{{"warm"}, world.IDs("m", 41)} {
			for _, id := range ids {
				w.PublishTo("orders", world.Message("orders-"+id))
				w.PublishTo("slow", world.Message("slow-"+id))
			}
			time.Sleep(time.Minute)
		}
		for queue, want := range map[string]string{"orders": "1.8s..2s", "slow": "9.8s..10s"} {
			requests := slices.DeleteFunc(w.Requests(), func(r world.Request) bool { return !strings.HasPrefix(r.ID, queue+"-m") })
			w.WantDuration("40 intervals of "+queue, requests[40].At.Sub(requests[0].At), want)
		}
		w.WantSettled()
	})
}
