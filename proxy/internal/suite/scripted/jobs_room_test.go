package scripted

import (
	"slices"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/internal/kit/world"
	"rabbitonce/proxy/republish"
)

var withOneJobSlot = world.Options{Environ: []string{world.LongWork, "FORWARD_WORK_CONCURRENCY=1", "FORWARD_SILENCE=1h"}}

// putIntoWorkQueue publishes the copy of a message that follows the job of this attempt; 0 is a duplicate.
func putIntoWorkQueue(w *world.World, id string, attempt int64) {
	m := world.Message(id)
	m.Headers = amqp.Table{republish.JobHeader: attempt}
	w.PublishTo("orders.work", m)
}

func TestALongWaitForAJobSlotEndsInAnotherQueue(t *testing.T) {
	world.Run(t, withOneJobSlot, func(_ *testing.T, w *world.World) {
		w.Script("running", world.Accept)
		r := w.Start("first")
		w.Publish("running")
		w.Until(time.Minute)
		w.Publish("new")
		putIntoWorkQueue(w, "copy", 0)
		w.Until(11*time.Minute - time.Second)
		before := r.Metric(movedToWaitQueues)
		w.Until(11*time.Minute + 5*time.Second)
		r.WantMetric(movedToWaitQueues, before+2)
		w.Want("the wait queue", idsInQueue(w, "orders.wait.30s"), []string{"new"})
		w.Want("the work queue", slices.Sorted(slices.Values(idsInQueue(w, "orders.work"))), []string{"copy", "running"})
	})
}

func TestRetriesLeaveRoomInTheWorkQueue(t *testing.T) {
	world.Run(t, withOneJobSlot, func(_ *testing.T, w *world.World) {
		w.Script("a", deferredBy(3600))
		w.Start("first")
		w.Publish("a")
		w.Until(10 * time.Second)
		putIntoWorkQueue(w, "a", 0)
		putIntoWorkQueue(w, "a", 0)
		w.Until(time.Minute)
		w.WantQueue("orders.work", 0, 1)
		w.WantQueue("orders.wait.10m", 2, 0)
	})
}

func TestAJobWithoutARecordHasAnUnknownOutcome(t *testing.T) {
	for name, c := range map[string]struct {
		onUnknown             string
		attempt               int64
		requests, deadLetters []string
	}{
		"retry":       {"retry", 3, []string{"a #2 flagged 200"}, nil},
		"deadletter":  {"deadletter", 1, nil, []string{"a unknown-outcome"}},
		"a duplicate": {"deadletter", 0, []string{"a #1 200"}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			world.Run(t, world.Options{}, func(_ *testing.T, w *world.World) {
				w.Start("first", world.LongWork, "FORWARD_ON_UNKNOWN="+c.onUnknown)
				w.Until(10 * time.Second)
				putIntoWorkQueue(w, "a", c.attempt)
				w.Until(10 * time.Minute)
				w.WantRequests(c.requests...)
				w.WantDeadLetters(c.deadLetters...)
				w.Want("a record", w.Record("a").State != 0, true)
				w.WantSettled()
			})
		})
	}
}
