package status

import (
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

func TestThePageSaysWhenAnIdleServiceLastAnswered(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		r := w.Start("first")
		time.Sleep(5*time.Minute + time.Second)
		must.Contain(t, story.StatusPageOf(r), "last answered 5 min")

		w.Publish("a")
		time.Sleep(time.Second)
		must.Contain(t, story.StatusPageOf(r), "1 of 1 service up")

		w.SetDown(world.ServiceAddress, true)
		time.Sleep(12 * time.Minute)
		must.Contain(t, story.StatusPageOf(r), "last answered 12 min")
	})
}
