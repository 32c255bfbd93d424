package operator

import (
	"net/http"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

func TestARejectionFor406MayHaveDoneItsWork(t *testing.T) {
	const rejecting = "FORWARD_STATUS_REJECT=406"

	// reject returns the name of a dead letter such as 0.13.0 has stored by default.
	reject := func(w *world.World) string {
		w.Script("saved", world.Reply{Status: http.StatusNotAcceptable})
		r := w.Start("first", rejecting)
		w.Publish("saved")
		time.Sleep(time.Second)
		r.Stop()

		w.WantFinished("saved rejected")
		return story.DeadLetterNames(w)[0]
	}

	world.RunCase(t, "the commands advise done, which stops duplicates", world.Options{}, func(_ *testing.T, w *world.World) {
		name := reject(w)
		w.Start("second")

		shown := w.Command("dead-letters", "show", world.Queue, name).Stdout
		w.WantText("show", shown, "If the work is there: rabbitonce dead-letters done orders "+name)
		inspected := w.Command("inspect", world.Queue, "saved").Stdout
		w.WantText("inspect", inspected, "If so, run `rabbitonce dead-letters done")

		done := w.Command("dead-letters", "done", world.Queue, name, "--yes")
		w.Want("the exit code after "+done.Stderr, done.Code, 0)

		w.Publish("saved")
		time.Sleep(time.Minute)
		w.Want("requests", len(w.Requests()), 1)
		w.WantFinished()
	})

	for _, setting := range []string{rejecting, world.RetryUnknown} {
		world.RunCase(t, "but not with "+setting, world.Options{Environ: []string{setting}}, func(_ *testing.T, w *world.World) {
			done := w.Command("dead-letters", "done", world.Queue, reject(w), "--yes")
			w.WantText("done", done.Stderr, "no unknown outcome is known")
			w.WantFinished("saved rejected")
		})
	}
}
