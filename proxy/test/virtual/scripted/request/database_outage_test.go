package request

import (
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

// The service answers 500 for 12 minutes, while two messages arrive each second.
func TestAHealthPathThatChecksTheDatabaseEndsAnOutageWithinSeconds(t *testing.T) {
	const (
		outage   = 12 * time.Minute
		interval = 500 * time.Millisecond
	)

	for _, c := range []struct {
		name     string
		replicas int
		refusal  world.Reply // of the health path
	}{
		{"one replica", 1, world.Reply{Status: http.StatusServiceUnavailable}},
		{"two replicas", 2, world.Reply{Status: http.StatusServiceUnavailable}},
		{"a check that times out", 1, world.Reply{Delay: 2 * time.Second, Status: http.StatusServiceUnavailable}},
	} {
		options := world.Options{Environ: []string{"FORWARD_HEALTH_PATH=/health"}}

		world.RunCase(t, c.name, options, func(t *testing.T, w *world.World) {
			var isDown atomic.Bool
			whileDown := func(reply world.Reply) func(world.Request) world.Reply {
				return func(world.Request) world.Reply {
					if isDown.Load() {
						return reply
					}
					return world.Reply{}
				}
			}
			w.Handle(whileDown(world.Reply{Status: http.StatusInternalServerError}))
			w.HandleGet(whileDown(c.refusal))

			for i := range c.replicas {
				w.Start(fmt.Sprint("replica-", i))
			}
			story.Deliver(w, world.Message("before"))

			isDown.Store(true)
			ids := world.IDs("m", int(outage/interval))
			for _, id := range ids {
				w.Publish(id)
				time.Sleep(interval)
			}

			failed := len(w.Requests()) - 1
			t.Logf("%d requests have failed", failed)
			w.Want("the outage cost at most 10 attempts", failed <= 10, true)

			isDown.Store(false)
			time.Sleep(5 * time.Second)

			for _, id := range ids {
				w.WantRecord(id, dedup.StateDone)
			}
			w.WantDeadLetters()
		})
	}
}
