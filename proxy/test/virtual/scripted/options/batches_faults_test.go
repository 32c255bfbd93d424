package options

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/test/kit/fakebroker"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

// The claims of 130 messages need at least two round trips to the store. The batch gets its slot at 12 s.
func TestAClaimThatIsOutOfStepStaysBehind(t *testing.T) {
	for name, c := range map[string]struct {
		first, others time.Duration // how late the replies are: to the first round trip, and to however many follow
		leaves        string
	}{
		"late":  {400 * time.Millisecond, 0, "12.25s..12.275s"},
		"stale": {900 * time.Millisecond, 1050 * time.Millisecond, "13.05s..13.15s"},
	} {
		world.RunCase(t, name, story.BatchOptions("FORWARD_BATCH=130", "FORWARD_RATE=0.5"), func(_ *testing.T, w *world.World) {
			story.HandleBatches(w, func(entries []story.BatchEntry) world.Reply {
				for _, e := range entries {
					w.WantDuration("the time until a takeover of "+e.Key, time.Until(w.Record(e.Key).BusyUntil()), "60s..65.25s")
				}
				return story.Listed(entries)
			})
			var trips atomic.Int64
			slowStore := w.Store.By(func(_ context.Context, trip func()) error {
				if trip(); w.Elapsed() >= 12*time.Second {
					if trips.Add(1) == 1 {
						time.Sleep(c.first)
					} else {
						w.Until(12*time.Second + c.others)
					}
				}
				return nil
			})
			time.Sleep(1500 * time.Millisecond) // so that no reading of the pause falls among the claims
			r := w.StartAdjusted("first", func(cfg *config.Config) { cfg.Dedup.Memory = func() *dedup.Memory { return slowStore } })
			w.Publish("filler")
			w.Until(10 * time.Second)
			ids := world.IDs("m", 130)
			story.PublishTogether(w, ids...)
			time.Sleep(5 * time.Minute)
			_, at := story.SentBatches(w)
			w.WantDuration("the departure", at[0], c.leaves)
			w.Want("those left behind share requests", len(at) > 1 && len(at) <= 4, true)
			w.Want("they are counted", r.Metric("rabbitonce_late_claims_total") > 0, true)
			w.Want("entries", story.SentEntries(w), slices.Sorted(slices.Values(ids)))
			w.WantFinished()
		})
	}
}

func TestAnyLostLeaseEndsTheRequest(t *testing.T) {
	story.RunBatches(t, "another holder's success", story.BatchOptions("DEDUP_LEASE=9s"), func(w *world.World, r *world.Replica) {
		answerBatches(w, world.Reply{Hang: true})
		story.PublishTogether(w, "a", "b", "c")
		w.Until(12 * time.Second)
		must.Succeed(t, r.Store.Succeed(context.Background(), w.Key("b"), 200, 0, time.Hour))
		time.Sleep(2 * time.Minute)
		w.WantDuration("the end of the request", w.Requests()[2].Ended.Sub(w.Began), "14s..15s")
		w.Want("entries", story.SentEntries(w), []string{"a", "a#2!", "b", "c", "c#2!"})
	})
}

func TestACrashMakesAWholeBatchUnknown(t *testing.T) {
	crash := func(w *world.World, r *world.Replica) {
		answerBatches(w, world.Reply{Hang: true})
		story.PublishTogether(w, "a", "b", "c")
		w.Until(12 * time.Second)
		w.Publish("d", "e")
		r.Kill()
		w.Start("second")
		w.Until(time.Minute)
		story.ListOutcomes(w)
		w.Until(3 * time.Minute)
	}
	for _, version := range []string{"3.10.8", "4.3.6"} {
		options := story.BatchOptions()
		options.Broker = fakebroker.Options{Version: version}
		story.RunBatches(t, version, options, func(w *world.World, r *world.Replica) {
			story.SetPolicy(w, story.Definition{"delivery-limit": 3})
			crash(w, r)
			w.Want("entries", story.SentEntries(w), []string{"a", "a#2!", "b", "b#2!", "c", "c#2!", "d", "e"})
			w.Want("sizes", batchSizes(w), []int{3, 1, 1, 1, 1, 1})
			_, at := story.SentBatches(w)
			w.WantDuration("the first repeat", at[3], "72s..78s")
			w.WantFinished()
		})
	}
	story.RunBatches(t, "table", story.BatchOptions("FORWARD_ON_UNKNOWN=table", world.TableURL), func(w *world.World, r *world.Replica) {
		w.Table.Commit("a", "b")
		crash(w, r)
		story.WantBatches(w, "a b c", "d", "e", "c#2!")
		w.WantFinished()
	})
	story.RunBatches(t, "lookup", story.BatchOptions(story.WithLookup...), func(w *world.World, r *world.Replica) {
		w.ScriptLookup("a", world.Reply{})
		crash(w, r)
		story.WantBatches(w, "a b c", "d", "e", "b#2", "c#2")
		w.WantFinished()
	})
}

func TestAShutdownFinishesItsBatch(t *testing.T) {
	story.RunBatches(t, "SIGTERM", story.BatchOptions(), func(w *world.World, r *world.Replica) {
		story.HandleBatches(w, func(entries []story.BatchEntry) world.Reply {
			return world.Reply{Body: story.Listed(entries).Body, Delay: 5 * time.Second}
		})
		story.PublishTogether(w, "a", "b")
		w.Until(12 * time.Second)
		w.Publish("c", "d")
		w.WantDuration("the exit", r.Stop(), "16s..17s")
		w.WantQueue(world.Queue, 2, 0)
		w.Start("second")
		time.Sleep(time.Minute)
		story.WantBatches(w, "a b", "c", "d")
		w.WantFinished()
	})
	story.RunBatches(t, "a pause while it claims", story.BatchOptions(), func(w *world.World, r *world.Replica) {
		story.PublishTogether(w, "a", "b")
		w.SetStore(world.StoreHangs)
		w.Until(11500 * time.Millisecond)
		r.SetPaused(true)
		w.SetStore(world.StoreUp)
		time.Sleep(time.Minute)
		story.WantBatches(w)
		w.WantRecord("a", 0)
		r.SetPaused(false)
		time.Sleep(time.Minute)
		w.Want("entries", story.SentEntries(w), []string{"a", "b"})
		w.WantFinished()
	})
}

func TestBatchesWaitForTheStoreAndTheService(t *testing.T) {
	for name, setDown := range map[string]func(*world.World, bool){
		"store":   (*world.World).SetStoreDown,
		"service": func(w *world.World, down bool) { w.SetDown(world.ServiceAddress, down) },
	} {
		story.RunBatches(t, name, story.BatchOptions("FORWARD_RATE=0.5"), func(w *world.World, _ *world.Replica) {
			story.PublishTogether(w, "a", "b", "c")
			w.Until(11500 * time.Millisecond)
			setDown(w, true)
			time.Sleep(time.Minute)
			setDown(w, false)
			time.Sleep(time.Minute)
			w.Want("entries", story.SentEntries(w), []string{"a", "b", "c"})
			w.WantFinished()
		})
	}
}

// The third replica has no FORWARD_BATCH, as during a roll-out.
func TestReplicasWithAndWithoutBatchesShareAQueue(t *testing.T) {
	world.Run(t, story.BatchOptions("FORWARD_CONCURRENCY=2"), func(_ *testing.T, w *world.World) {
		var mu sync.Mutex
		var worked []string
		w.Handle(func(r world.Request) world.Reply {
			entries := []story.BatchEntry{{Key: r.ID}}
			if r.ID == "" {
				entries = story.EntriesOf(r)
			}
			mu.Lock()
			defer mu.Unlock()
			for _, e := range entries {
				worked = append(worked, e.String())
			}
			return world.Reply{Body: story.Listed(entries).Body, Delay: 100 * time.Millisecond}
		})
		replicas := []*world.Replica{w.Start("first"), w.Start("second"), w.Start("third", "FORWARD_BATCH=0")}
		time.Sleep(time.Second)
		ids := world.IDs("m", 100)
		for _, id := range ids {
			w.Publish(id, id, id)
		}
		time.Sleep(time.Minute)
		mu.Lock()
		defer mu.Unlock()
		w.Want("work", slices.Sorted(slices.Values(worked)), slices.Sorted(slices.Values(ids)))
		for _, r := range replicas[:2] {
			b := r.Status().Queues[0].Batches
			w.Want(r.Name+" has sent batches", b.Messages > b.Requests, true)
		}
		w.WantFinished()
	})
}
