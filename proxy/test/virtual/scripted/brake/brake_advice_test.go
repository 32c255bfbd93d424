package brake

import (
	"net/http"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

func TestTheBrakeNamesTheSettingForARefusalWith403(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		r := w.Start("first")
		story.PublishThenWait(w, time.Second, "good")

		w.Handle(world.Always(world.Reply{Status: http.StatusForbidden, Body: "unknown team"}))
		story.PublishThenWait(w, time.Minute, world.IDs("bad", 30)...)

		must.Contain(t, story.StatusPageOf(r), "FORWARD_STATUS_REJECT=400,403,422")
	})
}
