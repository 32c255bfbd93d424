package claims

import (
	"testing"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/test/kit/world"
)

// startWithUnrecordedSuccess returns at second 3, when the service has done message a, and the store is down.
func startWithUnrecordedSuccess(w *world.World) *world.Replica {
	w.Script("a", world.Reply{Delay: 2 * time.Second, Status: 204})
	r := w.Start("first")
	w.Publish("a")

	w.Until(time.Second)
	w.SetStoreDown(true)
	w.Until(3 * time.Second)
	return r
}

// Docker kills ten seconds after its SIGTERM, long before the lease ends.
func TestAShutdownAcksAnUnrecordedSuccessAtOnce(t *testing.T) {
	world.Run(t, world.Options{}, func(_ *testing.T, w *world.World) {
		r := startWithUnrecordedSuccess(w)

		r.Terminate()
		w.Until(5 * time.Second)
		w.WantSettled()

		w.SetStoreDown(false)
		r.Wait()
		w.WantRecord("a", dedup.StateDone)
	})
}

func TestAPauseKeepsAnUnrecordedSuccessUnacked(t *testing.T) {
	world.Run(t, world.Options{}, func(_ *testing.T, w *world.World) {
		r := startWithUnrecordedSuccess(w)

		r.SetPaused(true)
		w.Until(10 * time.Second)
		w.SetStoreDown(false)
		w.Until(20 * time.Second)

		w.WantSettled()
		w.WantRecord("a", dedup.StateDone)
		r.WantMetric("rabbitonce_unrecorded_total", 0)
	})
}
