package options

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

func TestABatchThatIsTooSlowIsNotFormedAgain(t *testing.T) {
	story.RunBatches(t, "8 s a message", story.BatchOptions(), func(w *world.World, r *world.Replica) {
		story.HandleBatches(w, func(entries []story.BatchEntry) world.Reply {
			return world.Reply{Body: story.Listed(entries).Body, Delay: time.Duration(len(entries)) * 8 * time.Second}
		})
		story.PublishTogether(w, world.IDs("m", 80)...)
		time.Sleep(time.Hour)
		w.Want("flagged repeats: those of one batch", strings.Count(fmt.Sprint(story.SentEntries(w)), "!"), 10)
		w.Want("the largest batch after it", slices.Max(batchSizes(w)[1:]), 5)
		w.WantText("the page", story.StatusPageOf(r), "lowered to 5 after failures")
		w.WantFinished()
	})
}

func TestBatchesGrowBackByOne(t *testing.T) {
	story.RunBatches(t, "after a 500", story.BatchOptions("PREFETCH=100"), func(w *world.World, r *world.Replica) {
		story.HandleBatches(w, func(entries []story.BatchEntry) world.Reply {
			if entries[0].String() == "m-0" {
				return world.Reply{Status: 500}
			}
			return world.Reply{Body: story.Listed(entries).Body, Delay: time.Second}
		})
		story.PublishTogether(w, world.IDs("m", 66)...)
		time.Sleep(30 * time.Second)
		w.Want("sizes", batchSizes(w), []int{10, 1, 5, 6, 7, 8, 9, 10, 10})
		w.Want("lowered to", r.Status().Queues[0].Batches.LoweredTo, 0)
	})
}

// The brake counts requests, so a success in each batch would hide the release from it.
func TestAReleaseThatRejectsMostMessagesReachesTheBrake(t *testing.T) {
	story.RunBatches(t, "all but one", story.BatchOptions("PREFETCH=100", "FORWARD_BRAKE_AFTER=4"), func(w *world.World, r *world.Replica) {
		story.HandleBatches(w, func(entries []story.BatchEntry) world.Reply {
			body := strings.ReplaceAll(story.Listed(entries).Body, "done", "reject")
			if len(entries) > 2 {
				body = strings.Replace(body, "reject", "done", 1)
			}
			return world.Reply{Body: body, Delay: 100 * time.Millisecond}
		})
		story.PublishTogether(w, world.IDs("m", 60)...)
		time.Sleep(3 * time.Second)
		w.Want("sizes", batchSizes(w)[:4], []int{10, 5, 2, 1})
		r.WantMetric(`rabbitonce_queue_paused{why="brake"}`, 1)
	})
}

func TestAMessageThatWasDeferredTwiceTravelsAlone(t *testing.T) {
	story.RunBatches(t, "it defers its whole batch", story.BatchOptions(), func(w *world.World, _ *world.Replica) {
		story.HandleBatches(w, func(entries []story.BatchEntry) world.Reply {
			if strings.Contains(fmt.Sprint(entries), "locked") {
				reply := withAction(503, "defer")
				reply.Header.Set("Retry-After", "2")
				return reply
			}
			reply := story.Listed(entries)
			if entries[0].Key == "slow" {
				reply.Delay = 4 * time.Second
			}
			return reply
		})
		w.Publish("locked")
		w.Await("its second attempt", func() bool { return len(story.SentEntries(w)) == 2 })
		w.Publish("slow")
		time.Sleep(500 * time.Millisecond)
		w.Publish("a", "b")
		time.Sleep(4 * time.Second)
		story.WantBatches(w, "locked", "locked#2", "slow", "a b", "locked#3")
	})
}

func TestKeysAndPropertiesCountTowardsTheSizeOfABatch(t *testing.T) {
	story.RunBatches(t, "long ones", story.BatchOptions("FORWARD_BATCH=1000"), func(w *world.World, _ *world.Replica) {
		story.OccupySlot(w)
		long := strings.Repeat("x", 240)
		for _, id := range world.IDs(long, 700) {
			m := world.Message(id)
			m.CorrelationId, m.Type, m.AppId, m.ReplyTo = long, long, long, long
			w.PublishTo(world.Queue, m)
		}
		time.Sleep(time.Minute)
		w.Want("a request above 600 KiB", slices.ContainsFunc(w.Requests(), func(r world.Request) bool { return len(r.Body) > 600<<10 }), false)
		w.Want("batches", len(batchSizes(w)), 3)
	})
}

func TestFailTextIsNotLookedForInAList(t *testing.T) {
	story.RunBatches(t, "an entry quotes it", story.BatchOptions("FORWARD_FAIL_TEXT=Exception"), func(w *world.World, _ *world.Replica) {
		answerBatches(w, world.Reply{Body: `[{"key":"a","outcome":"done"},{"key":"b","outcome":"fail","error":"Exception"}]`})
		story.PublishTogether(w, "a", "b")
		time.Sleep(2 * time.Minute)
		story.WantBatches(w, "a b", "b#2")
		w.WantFinished()
	})
}
