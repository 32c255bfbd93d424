package story

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/world"
)

// BrakeOn begins the line that says that the brake holds messages.
const BrakeOn = "the brake is on: too many messages failed in a row"

// BrakeOnForRetries begins the line that says that the brake holds only retries.
const BrakeOnForRetries = "the brake is on for retries"

// BrakeYields is logged when a braked replica stops consuming.
const BrakeYields = "the brake is on: leaving the messages to the queue's other consumers"

// BrakeMetric is 1 while the brake is on.
const BrakeMetric = `rabbitonce_queue_paused{why="brake"}`

// RunUnbraked starts a replica whose brake is off, so that messages may fail before any succeeds.
func RunUnbraked(t *testing.T, settings []string, test func(*world.World, *world.Replica)) {
	t.Helper()
	world.Run(t, world.Options{Environ: append([]string{"FORWARD_BRAKE_AFTER=0"}, settings...)}, func(_ *testing.T, w *world.World) {
		test(w, w.Start("first"))
	})
}

// BreakServiceOf answers 500 to the replicas whose names begin with prefix, until repair is called.
func BreakServiceOf(w *world.World, prefix string) (repair func()) {
	var repaired atomic.Bool
	w.Handle(func(r world.Request) world.Reply {
		if strings.HasPrefix(r.Replica, prefix) && !repaired.Load() {
			return world.Reply{Status: http.StatusInternalServerError}
		}
		return world.Reply{Status: http.StatusOK, Delay: 50 * time.Millisecond}
	})
	return func() { repaired.Store(true) }
}
