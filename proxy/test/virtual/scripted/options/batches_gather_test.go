package options

import (
	"bytes"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

func withBody(id string, body []byte) amqp.Publishing {
	m := world.Message(id)
	m.Body = body
	return m
}

func TestABatchTakesWhatWaitsAndClaimsItThen(t *testing.T) {
	story.RunBatches(t, "limit", story.BatchOptions("FORWARD_BATCH=3", "PREFETCH=20"), func(w *world.World, r *world.Replica) {
		story.HandleBatches(w, func(entries []story.BatchEntry) world.Reply {
			reply := story.Listed(entries)
			reply.Delay = 2 * time.Second
			return reply
		})
		story.PublishTogether(w, "a", "b", "c", "d", "e")
		w.Until(12 * time.Second)
		w.WantRecord("d", 0)
		r.WantMetric(`rabbitonce_posts_in_flight`, 1)
		r.WantMetric(`rabbitonce_waiting`, 2)
		r.WantAdmin("GET /queues/orders/messages", 200, `"others"`)
		time.Sleep(time.Minute)
		story.WantBatches(w, "a b c @11s", "d e @13s")
		w.WantFinished()
	})
	story.RunBatches(t, "FORWARD_RATE", story.BatchOptions("FORWARD_RATE=1", "FORWARD_CONCURRENCY=4"), func(w *world.World, _ *world.Replica) {
		for _, id := range world.IDs("m", 9) {
			w.Publish(id)
			time.Sleep(230 * time.Millisecond)
		}
		time.Sleep(time.Minute)
		story.WantBatches(w, "m-0 @10s", "m-1 m-2 m-3 m-4 @11s", "m-5 m-6 m-7 m-8 @12s")
	})
}

func TestDuplicatesAndConflictsGiveTheirSeatsUp(t *testing.T) {
	story.RunBatches(t, "duplicates", story.BatchOptions(), func(w *world.World, r *world.Replica) {
		story.PublishTogether(w, "a", "filler", "a", "b")
		time.Sleep(time.Minute)
		story.WantBatches(w, "a b @11s")
		r.WantMetric(`rabbitonce_deliveries_total{outcome="duplicate"}`, 2)
		w.WantFinished()
	})
	options := story.BatchOptions("FORWARD_BODY=json:/order")

	story.RunBatches(t, "a few bad messages are no failures in a row", options, func(w *world.World, _ *world.Replica) {
		order := []byte(`{"order":7}`)
		for _, id := range []string{"filler-0", "filler-1"} { // the first filler has no order
			w.PublishTo(world.Queue, withBody(id, order))
			time.Sleep(900 * time.Millisecond)
		}
		w.PublishTo(world.Queue, withBody("", order), withBody("", order), withBody("", order), withBody("a", order), world.Message("no-order"),
			withBody("filler-0", []byte(`{"order":8}`)), withBody("b", order))
		time.Sleep(time.Minute)
		story.WantBatches(w, "a b @12s")
		w.WantFinished("filler rejected", "missing-id", "missing-id", "missing-id", "no-order rejected", "filler-0 conflict")
		w.WantLogged(0, "", "notice=brake")
	})
	story.RunBatches(t, "only bad messages reach the brake", story.BatchOptions(), func(w *world.World, r *world.Replica) {
		story.OccupySlot(w)
		for range 50 {
			w.PublishTo(world.Queue, world.Message(""))
		}
		time.Sleep(10 * time.Second)
		// The prefetch may pass before the filler's success is counted.
		w.Want("the brake has counted those that follow the prefetch", r.Status().Queues[0].Brake.InARow >= 30, true)
		r.WantMetric(`rabbitonce_dead_letters_total`, 50)
		r.WantMetric(`rabbitonce_queue_paused{why="brake"}`, 1)
	})
}

func TestBodiesOfABatch(t *testing.T) {
	story.RunBatches(t, "sizes", story.BatchOptions(), func(w *world.World, _ *world.Replica) {
		bodies := map[string][]byte{
			"text": bytes.Repeat([]byte("x"), 300<<10), "binary": bytes.Repeat([]byte{0xff, 0}, 75<<10), // together 500 KiB
			"escaped": make([]byte, 10<<10), "huge": bytes.Repeat([]byte("é"), 300<<10), "empty": nil,
		}
		story.OccupySlot(w)
		for _, id := range []string{"text", "binary", "escaped", "huge", "empty"} {
			w.PublishTo(world.Queue, withBody(id, bodies[id]))
			time.Sleep(10 * time.Millisecond)
		}
		time.Sleep(time.Minute)
		story.WantBatches(w, "text binary", "escaped empty", "huge")
		for _, r := range w.Requests()[2:] {
			for _, e := range story.EntriesOf(r) {
				w.Want("the body of "+e.Key+" is unchanged", bytes.Equal(append(e.Binary, e.Body...), bodies[e.Key]), true)
			}
		}
		w.WantFinished()
	})
}

func TestMessagesGoSinglyUntilTheServiceHasProvedItself(t *testing.T) {
	slowly := func(w *world.World, delay time.Duration, outcome string) {
		story.HandleBatches(w, func(entries []story.BatchEntry) world.Reply {
			return world.Reply{Body: strings.ReplaceAll(story.Listed(entries).Body, "done", outcome), Delay: delay}
		})
	}
	// The brake lets go if only the list rejects, so single messages get a status that may blame the service.
	rejectAll := func(w *world.World) {
		story.HandleBatches(w, func(entries []story.BatchEntry) world.Reply {
			if len(entries) == 1 {
				return world.Reply{Status: http.StatusUnsupportedMediaType}
			}
			return world.Reply{Body: strings.ReplaceAll(story.Listed(entries).Body, "done", "reject")}
		})
	}
	world.RunCase(t, "at the start", story.BatchOptions(), func(_ *testing.T, w *world.World) {
		slowly(w, time.Second, "done")
		w.Publish(world.IDs("m", 11)...)
		w.Start("first")
		time.Sleep(time.Minute)
		w.Want("sizes", batchSizes(w), []int{1, 10})
	})
	story.RunBatches(t, "in the ramp after an outage", story.BatchOptions("FORWARD_CONCURRENCY=4"), func(w *world.World, _ *world.Replica) {
		w.SetDown(world.ServiceAddress, true)
		w.Publish("first")
		time.Sleep(100 * time.Millisecond)
		w.Publish(world.IDs("m", 12)...)
		slowly(w, time.Second, "done")
		time.Sleep(time.Second)
		w.SetDown(world.ServiceAddress, false)
		time.Sleep(time.Minute)
		w.Want("sizes", batchSizes(w)[:2], []int{1, 1})
		w.Want("entries", story.SentEntries(w), slices.Sorted(slices.Values(append(world.IDs("m", 12), "first"))))
		w.Want("the largest", slices.Max(batchSizes(w)), 10)
	})
	// With ORDERING, the brake holds rejections also after a success.
	badRelease := story.BatchOptions("FORWARD_BRAKE_AFTER=4", "PREFETCH=50", "ORDERING=key:message-id")
	story.RunBatches(t, "after a bad release", badRelease, func(w *world.World, r *world.Replica) {
		rejectAll(w)
		story.PublishTogether(w, world.IDs("m", 24)...)
		time.Sleep(1500 * time.Millisecond)
		w.Want("sizes: the brake counts requests", batchSizes(w), []int{10, 1, 1, 1})
		w.Want("singly", r.Status().Queues[0].Batches.Singly, true)
		slowly(w, time.Second, "done")
		time.Sleep(time.Minute)
		r.WantMetric(`rabbitonce_dead_letters_total`, 13)
		w.Want("the trial under the brake", batchSizes(w)[4], 1)
		w.Want("batches return, at half the size", slices.Max(batchSizes(w)[4:]), 5)
	})
	story.RunBatches(t, "under the brake", story.BatchOptions("FORWARD_BRAKE_AFTER=2"), func(w *world.World, r *world.Replica) {
		redeploy(w, r)
		rejectAll(w)
		for _, id := range []string{"a", "b"} {
			w.Publish(id)
			time.Sleep(time.Second)
		}
		w.Publish("c", "d", "e")
		time.Sleep(20 * time.Second)
		w.Want("sizes", batchSizes(w), []int{1, 1, 1})
	})
}

func TestLoneRepeatsAndBatchesTakeTurns(t *testing.T) {
	story.RunBatches(t, "one slot", story.BatchOptions("FORWARD_BATCH=4", "PREFETCH=30"), func(w *world.World, _ *world.Replica) {
		story.HandleBatches(w, func(entries []story.BatchEntry) world.Reply {
			reply := story.Listed(entries)
			if reply.Delay = time.Second; entries[0].String() == "m-0" {
				reply = story.Listed(entries, "m-0=fail", "m-1=fail")
			} else if entries[0].Key == "m-4" {
				reply.Delay = 2 * time.Second
			}
			return reply
		})
		story.PublishTogether(w, world.IDs("m", 20)...)
		time.Sleep(time.Minute)
		w.Want("sizes", batchSizes(w), []int{4, 4, 4, 1, 4, 1, 4})
	})
}

// A prefetch of 80 would take 80 minutes, and the broker closes the channel after 30.
func TestLoneRepeatsDoNotOutlastTheConsumerTimeout(t *testing.T) {
	story.RunBatches(t, "a minute each", story.BatchOptions("FORWARD_BATCH=40"), func(w *world.World, r *world.Replica) {
		story.HandleBatches(w, func(entries []story.BatchEntry) world.Reply {
			if reply := story.Listed(entries); len(entries) == 1 {
				reply.Delay = 59 * time.Second
				return reply
			}
			return world.Reply{Status: 413}
		})
		story.PublishTogether(w, world.IDs("m", 40)...)
		w.Until(13 * time.Minute)
		if moved := r.Metric(`rabbitonce_deliveries_total{outcome="parked"}`); moved < 25 {
			w.Want("deliveries that have left through a wait queue", moved, "25 or more")
		}
		w.Until(time.Hour)
		r.WantMetric(`rabbitonce_deliveries_total{outcome="done"}`, 42)
		w.WantFinished()
	})
}

func TestBatchesKeepTheOrderOfEachKey(t *testing.T) {
	story.RunBatches(t, "two keys", story.BatchOptions("ORDERING=key:correlation-id"), func(w *world.World, _ *world.Replica) {
		story.ListOutcomes(w, "a1=fail")
		story.OccupySlot(w)
		for _, id := range []string{"a1", "b1", "a2", "b2", "a3", "b3"} {
			m := world.Message(id)
			m.CorrelationId = id[:1]
			w.PublishTo(world.Queue, m)
		}
		time.Sleep(time.Minute)
		got, _ := story.SentBatches(w)
		w.Want("batches", got, []string{"a1 b1", "b2", "b3", "a1#2", "a2", "a3"})
		w.WantFinished()
	})
}

func TestMessagesWithoutAClaimTravelAlone(t *testing.T) {
	story.RunBatches(t, "no ID", story.BatchOptions("DEDUP_ON_MISSING_ID=forward"), func(w *world.World, _ *world.Replica) {
		story.PublishTogether(w, "a", "b")
		w.PublishTo(world.Queue, world.Message(""), world.Message(""))
		time.Sleep(time.Minute)
		story.WantBatches(w, "a b", "-!", "-!")
		w.WantFinished()
	})
	story.RunBatches(t, "no store", story.BatchOptions("DEDUP_ON_STORE_DOWN=forward"), func(w *world.World, _ *world.Replica) {
		story.HandleBatches(w, func(entries []story.BatchEntry) world.Reply {
			return world.Reply{Body: story.Listed(entries).Body, Delay: time.Second}
		})
		story.PublishTogether(w, "a", "b", "c")
		w.SetStoreDown(true)
		time.Sleep(time.Minute)
		story.WantBatches(w, "a!", "b!", "c!")
		_, at := story.SentBatches(w)
		w.WantDuration("one at a time", at[2]-at[0], "2s")
	})
}

// redeploy drains a replica, so that its brake holds rejections again.
func redeploy(w *world.World, r *world.Replica) {
	w.Want("the exit code of drain", r.Command("drain").Code, 0)
	w.Want("the exit code of its end", r.Command("drain", "--undo").Code, 0)
	time.Sleep(time.Second)
}
