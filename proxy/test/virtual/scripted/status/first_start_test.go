package status

import (
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/world"
)

func TestHealthyStartSaysWhatItDoes(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		w.Start("first")
		w.Until(time.Minute)

		w.WantLogged(1, "connected to the store")
		w.WantLogged(1, "posting messages to the service", "queue="+world.Queue)
		w.WantLogged(1, "consuming the queue", "queue="+world.Queue)
		w.WantLogged(0, "up")
		w.WantLogged(0, "waiting")
	})
}

func TestStartInObserveModeSaysThatDuplicatesAreSent(t *testing.T) {
	world.Run(t, world.Options{Environ: []string{"DEDUP_MODE=observe"}}, func(t *testing.T, w *world.World) {
		w.Start("first")
		w.Until(time.Minute)

		w.WantLogged(1, "observe mode: duplicates are sent too, until you set DEDUP_MODE=enforce", "queue="+world.Queue)
	})
}
