package options

import (
	"slices"
	"testing"
	"time"

	"rabbitonce/proxy/deadletters/redrive"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

// listSlowly lists every message as done.
func listSlowly(w *world.World, delay time.Duration) {
	story.HandleBatches(w, func(entries []story.BatchEntry) world.Reply {
		return world.Reply{Body: story.Listed(entries).Body, Delay: delay}
	})
}

func TestABatchOutlivesItsConnectionToTheBroker(t *testing.T) {
	story.RunBatches(t, "cut", story.BatchOptions(), func(w *world.World, r *world.Replica) {
		listSlowly(w, 5*time.Second)
		story.PublishTogether(w, "a", "b", "c")
		w.Until(12 * time.Second)
		w.Publish("d", "e")
		w.Until(13 * time.Second)
		story.CutFromBroker(w, r.Name)
		time.Sleep(2 * time.Minute)
		w.Want("entries", story.SentEntries(w), []string{"a", "b", "c", "d", "e"})
		w.WantFinished()
	})
}

func TestObservedDuplicatesTravelAlone(t *testing.T) {
	story.RunBatches(t, "observe", story.BatchOptions("DEDUP_MODE=observe"), func(w *world.World, r *world.Replica) {
		w.Publish("seen")
		time.Sleep(time.Second)
		story.PublishTogether(w, "a", "seen", "b")
		time.Sleep(time.Minute)
		story.WantBatches(w, "seen", "a b", "seen!")
		r.WantMetric(`rabbitonce_duplicates_total{kind="done"}`, 1)
		w.WantFinished()
	})
}

func TestRedrivenMessagesTravelAlone(t *testing.T) {
	story.RunBatches(t, "rejected", story.BatchOptions(), func(w *world.World, _ *world.Replica) {
		story.ListOutcomes(w, "a=reject", "b=reject")
		story.PublishTogether(w, "a", "b", "c")
		time.Sleep(time.Minute)
		story.ListOutcomes(w)
		story.OccupySlot(w)
		_, err := w.Redrive(redrive.Options{})
		w.Want("the error", err, nil)
		time.Sleep(time.Minute)
		story.WantBatches(w, "a b c", "a", "b")
		w.WantFinished()
	})
}

// The prefetch would hold 20 of them.
func TestBatchesStayWithinTheMemoryForLargeMessages(t *testing.T) {
	world.RunSerially(t, story.BatchOptions(), func(_ *testing.T, w *world.World) {
		listSlowly(w, time.Second)
		ids := world.IDs("m", 30)
		story.PublishSized(w, world.Queue, story.Block+1, ids...)
		story.StartWithRoom(w, 8)
		time.Sleep(2 * time.Minute)
		w.Want("entries", story.SentEntries(w), slices.Sorted(slices.Values(ids)))
		w.Want("the largest batch", slices.Max(batchSizes(w)), 3)
		w.WantFinished()
	})
}

func TestThePageShowsTheAverageBatch(t *testing.T) {
	world.Run(t, story.BatchOptions(), func(_ *testing.T, w *world.World) {
		story.ListOutcomes(w)
		r := w.Start("first")
		time.Sleep(time.Second)
		w.WantText("the page", story.StatusPageOf(r), "up to 10 messages a request (FORWARD_BATCH); one until")
		story.PublishTogether(w, "a", "b", "c", "d")
		time.Sleep(time.Minute)
		w.WantText("the page", story.StatusPageOf(r), "up to 10 messages a request (FORWARD_BATCH), 2.5 on average<")
	})
}
