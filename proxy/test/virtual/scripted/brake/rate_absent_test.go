package brake

import (
	"net/http"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

// withOneWorker is a queue without a rate, login or lookup.
var withOneWorker = world.Options{Environ: []string{"FORWARD_HEALTH_PATH=/me", "FORWARD_CONCURRENCY=1"}}

// It needs retry, because by default a quiet queue also checks its service before each request.
func TestWithoutARateAGoodMessageHardlyWaitsBehindRejections(t *testing.T) {
	for name, c := range map[string]struct {
		health world.Reply
		wait   string
	}{
		"the health path hangs":     {world.Reply{Hang: true}, "10s..11s"},
		"it is overloaded":          {story.LimitedFor("60"), "0s..1s"},
		"another dependency is out": {world.Reply{Status: http.StatusServiceUnavailable}, "0s..1s"},
	} {
		world.RunCase(t, name, withOneWorker.With(world.RetryUnknown), func(_ *testing.T, w *world.World) {
			w.Start("first")
			time.Sleep(time.Minute)

			w.Script("invalid-1", world.Reply{Status: http.StatusUnprocessableEntity})
			w.Script("invalid-2", world.Reply{Status: http.StatusUnprocessableEntity})
			w.HandleGet(world.Always(c.health))

			// Messages that arrive together reach the worker in any order.
			published := time.Now()
			w.Publish("invalid-1", "invalid-2")
			time.Sleep(100 * time.Millisecond)

			w.Publish("good")
			time.Sleep(3 * time.Minute)

			w.HandleGet(nil)
			w.WantDuration("the wait", w.AwaitRequest("good", 1).At.Sub(published), c.wait)
		})
	}
}

func TestWithoutARateAHealthPathsRetryAfterDelaysNoResume(t *testing.T) {
	world.Run(t, withOneWorker, func(_ *testing.T, w *world.World) {
		w.HandleGet(world.Always(story.LimitedFor("60")))
		w.Start("first")
		w.Publish("a")
		time.Sleep(10 * time.Second)

		w.HandleGet(nil)
		recovered := time.Now()
		w.WantDuration("the wait", w.AwaitRequest("a", 1).At.Sub(recovered), "0s..3s")
	})
}

func TestWithoutARateASlowHealthPathStillShowsAnEndedLogin(t *testing.T) {
	world.Run(t, withOneWorker, func(_ *testing.T, w *world.World) {
		w.HandleGet(world.Always(world.Reply{Delay: 8 * time.Second}))
		w.Start("first")
		time.Sleep(time.Minute)

		w.Handle(world.Always(world.Reply{Status: http.StatusUnprocessableEntity}))
		w.HandleGet(world.Always(world.Reply{Status: http.StatusUnauthorized, Delay: 8 * time.Second}))
		w.Publish("a")
		time.Sleep(time.Minute)

		w.Handle(nil)
		w.HandleGet(nil)
		time.Sleep(time.Minute)
		w.WantFinished()
	})
}
