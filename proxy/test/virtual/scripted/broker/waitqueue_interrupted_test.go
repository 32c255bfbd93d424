package broker

import (
	"net/http"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/fakebroker"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

func TestAnInterruptedMoveDoesNotDoubleItsMessage(t *testing.T) {
	interruptions := map[string]func(*world.Replica){
		"pause":    func(r *world.Replica) { r.WantAdmin(story.PauseAndWait, http.StatusOK) },
		"shutdown": func(r *world.Replica) { r.Stop() },
	}
	moments := map[string]time.Duration{
		"while the wait queue is new": 700 * time.Millisecond,
		"before the confirm":          2100 * time.Millisecond,
	}
	options := world.Options{
		Environ: []string{"RETRY_BACKOFF=30s", "FORWARD_BRAKE_AFTER=0", world.Fails500},
		Broker:  fakebroker.Options{CommitTime: func() time.Duration { return 200 * time.Millisecond }},
	}

	for name, interrupt := range interruptions {
		for moment, delay := range moments {
			world.RunCase(t, name+" "+moment, options, func(t *testing.T, w *world.World) {
				w.Handle(world.Always(world.Reply{Status: http.StatusInternalServerError}))
				w.Publish(world.IDs("order", 10)...)
				r := w.Start("first")

				time.Sleep(delay)
				interrupt(r)

				time.Sleep(time.Minute)
				w.WantQueue(world.Queue, 10, 0)
			})
		}
	}
}
