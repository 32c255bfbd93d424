package status

import (
	"net/http"
	"slices"
	"testing"
	"time"

	"rabbitonce/proxy/status"
	"rabbitonce/proxy/test/kit/fakebroker"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

const (
	awaitedQueue = world.Queue + ".wait.30s"
	missingLine  = "a retry has not come back"
)

// awaiting sends the first retry to awaitedQueue. The brake is off, because it would hold the first attempts.
var awaiting = world.Options{Environ: []string{"RETRY_BACKOFF=30s,10m", "FORWARD_BRAKE_AFTER=0", world.Fails500}}

// parkRetries starts a replica, and returns while these messages are in awaitedQueue after their first reply.
func parkRetries(w *world.World, first world.Reply, ids ...string) *world.Replica {
	r := w.Start("first")
	for _, id := range ids {
		w.Script(id, first, world.Reply{})
	}
	w.Publish(ids...)

	w.Until(10 * time.Second)
	w.WantQueue(awaitedQueue, len(ids), 0)
	return r
}

// loseRetries is parkRetries with a failure, and then a purge.
func loseRetries(w *world.World, ids ...string) *world.Replica {
	r := parkRetries(w, world.Reply{Status: 500}, ids...)
	w.Broker.Purge(awaitedQueue)
	return r
}

func missesRetries(r *world.Replica) bool {
	_, queues := r.Snapshots()
	return slices.ContainsFunc(queues[0].Notices(), func(n status.Notice) bool { return n.Name == "missing-retries" })
}

// wantMissingBetween wants the notice and the lateness to begin between two times.
func wantMissingBetween(w *world.World, r *world.Replica, earliest, latest time.Duration) {
	w.Until(earliest)
	w.WantLogged(0, missingLine)
	r.WantMetric("rabbitonce_lateness_seconds", 0)

	w.Until(latest)
	w.Want("the notice", missesRetries(r), true)
	w.Want("late enough for the alert", r.Metric("rabbitonce_lateness_seconds") >= 300, true)
}

func TestRetriesThatDoNotComeBackAreReported(t *testing.T) {
	for name, fault := range map[string]func(*fakebroker.Broker){
		"purged":         func(b *fakebroker.Broker) { b.Purge(awaitedQueue) },
		"deleted":        func(b *fakebroker.Broker) { b.Delete(awaitedQueue) },
		"stopped worker": func(b *fakebroker.Broker) { b.StopWorker(awaitedQueue, true) },
		"no leader": func(b *fakebroker.Broker) {
			b.StopWorker(awaitedQueue, true)
			b.SetMembers(awaitedQueue, fakebroker.Members{})
		},
		"no answer": func(b *fakebroker.Broker) {
			b.StopWorker(awaitedQueue, true)
			b.HangCounts(awaitedQueue, true)
		},
	} {
		world.RunCase(t, name, awaiting, func(_ *testing.T, w *world.World) {
			r := parkRetries(w, world.Reply{Status: 500}, world.IDs("m", 5)...)
			fault(w.Broker)

			wantMissingBetween(w, r, 7*time.Minute+30*time.Second, 10*time.Minute)
			w.WantLogged(5, missingLine, "level=WARN")
			w.WantLogged(1, missingLine, "key="+w.Key("m-0"))
		})
	}
}

func TestAScheduledTaskIsMissingOnlyAfterItsTime(t *testing.T) {
	for seconds, due := range map[string]time.Duration{"80": 80 * time.Second, "540": 9 * time.Minute} {
		world.RunCase(t, seconds, awaiting, func(_ *testing.T, w *world.World) {
			r := parkRetries(w, world.Reply{Status: 429, Header: http.Header{"Retry-After": {seconds}}}, "a")
			w.Broker.StopWorker(awaitedQueue, true)

			wantMissingBetween(w, r, due+7*time.Minute, due+9*time.Minute)
		})
	}
}

func TestRetryNowDoesNotHideAStoppedWaitQueue(t *testing.T) {
	world.Run(t, awaiting, func(_ *testing.T, w *world.World) {
		r := parkRetries(w, world.Reply{Status: 500}, "a")
		w.Broker.StopWorker(awaitedQueue, true)
		w.Want("exit code", w.Command("retry-now", world.Queue).Code, 0)
		wantMissingBetween(w, r, 7*time.Minute, 10*time.Minute)

		w.Broker.StopWorker(awaitedQueue, false)
		time.Sleep(3 * time.Minute)
		w.WantRequests("a #1 500", "a #2 200")
		w.Want("the notice after the repair", missesRetries(r), false)
	})
}

func TestTheNoticeOfMissingRetriesEnds(t *testing.T) {
	ids := world.IDs("m", 12)

	for name, end := range map[string]func(*world.World, *world.Replica){
		"by a resend": func(w *world.World, _ *world.Replica) { w.Publish(ids...) },
		"by a resend to another replica": func(w *world.World, first *world.Replica) {
			first.SetPaused(true)
			w.Start("second")
			time.Sleep(time.Second)
			w.Publish(ids...)
		},
		"by a pause": func(w *world.World, _ *world.Replica) {
			w.Command("pause", world.Queue, "--all-replicas", "--for", "5s")
		},
	} {
		world.RunCase(t, name, awaiting, func(_ *testing.T, w *world.World) {
			r := loseRetries(w, ids...)
			wantMissingBetween(w, r, 7*time.Minute, 10*time.Minute)
			w.WantLogged(10, missingLine)

			end(w, r)
			time.Sleep(15 * time.Second)
			w.Want("the notice", missesRetries(r), false)
			r.WantMetric("rabbitonce_lateness_seconds", 0)
		})
	}
}

func TestTheRunbookEndsTheNoticeOfMissingRetries(t *testing.T) {
	for store, follow := range map[string]func(*world.World, *world.Replica) *world.Replica{
		world.SharedStore: func(w *world.World, r *world.Replica) *world.Replica {
			w.Want("exit code", w.Command("pause", world.Queue, "--all-replicas", "--for", "5s").Code, 0)
			return r
		},
		"DEDUP_STORE=memory": func(_ *world.World, r *world.Replica) *world.Replica {
			r.Stop()
			return r.StartAgain()
		},
	} {
		options := world.Options{Environ: append([]string{store}, awaiting.Environ...)}

		world.RunCase(t, store, options, func(t *testing.T, w *world.World) {
			r := loseRetries(w, "a")
			w.Until(10 * time.Minute)

			must.Contain(t, story.ShownNotice(r, "missing-retries").Page, "RabbitonceWorkLate.md#missing-retries")

			r = follow(w, r)
			time.Sleep(10 * time.Minute)
			w.Want("the notice", missesRetries(r), false)
		})
	}
}

func TestDoubtDelaysTheNoticeOfMissingRetries(t *testing.T) {
	for name, setFailing := range map[string]func(*world.World, bool){
		"counts fail":       func(w *world.World, on bool) { w.Broker.FailCounts(world.Queue, on) },
		"the store is down": (*world.World).SetStoreDown,
	} {
		world.RunCase(t, name, awaiting, func(_ *testing.T, w *world.World) {
			r := loseRetries(w, "a")
			w.Until(4 * time.Minute)
			setFailing(w, true)
			w.Until(5 * time.Minute)
			setFailing(w, false)

			wantMissingBetween(w, r, 11*time.Minute+30*time.Second, 14*time.Minute)
		})
	}

	world.RunCase(t, "another replica holds messages", awaiting, func(_ *testing.T, w *world.World) {
		r := loseRetries(w, "a")
		r.SetPaused(true)
		w.Start("second", "FORWARD_TIMEOUT=25m")
		w.Handle(world.Always(world.Reply{Delay: 20 * time.Minute}))

		time.Sleep(time.Second)
		w.Publish("long")
		time.Sleep(15 * time.Minute)
		w.Publish("next")

		wantMissingBetween(w, r, 30*time.Minute, 33*time.Minute)
		w.WantLogged(0, missingLine, "by=second")
	})
}

// A released claim leaves no trace in the record. With 30 messages, the other replica shares only some of its moves.
func TestARetryThatWaitsAgainAtAnotherReplicaIsNotMissing(t *testing.T) {
	wantNoneMissing := func(w *world.World, ids []string, attempts int) {
		w.Until(10 * time.Minute)

		isUnchanged := func(id string) bool { return w.Record(id).Attempts == attempts }
		w.Want("some record is unchanged", slices.ContainsFunc(ids, isUnchanged), true)
		w.WantLogged(0, missingLine)
	}

	for name, ids := range map[string][]string{"an inconclusive lookup": {"a"}, "many of them": world.IDs("m", 30)} {
		world.RunCase(t, name, awaiting, func(_ *testing.T, w *world.World) {
			for _, id := range ids {
				w.ScriptLookup(id, world.Reply{Status: 500})
			}
			first := w.Start("first", "RETRY_BACKOFF=1m", "FORWARD_TIMEOUT=10s", world.RetryUnknown)
			w.Handle(world.Always(world.Reply{Drop: true}))
			for _, id := range ids { // over two of the periods of which a replica remembers ten messages each
				w.Publish(id)
				time.Sleep(1500 * time.Millisecond)
			}

			w.Until(55 * time.Second)
			first.SetPaused(true)
			w.Start("second", "RETRY_BACKOFF=10m", "FORWARD_ON_UNKNOWN=lookup", "FORWARD_LOOKUP_URL="+world.LookupURL)
			wantNoneMissing(w, ids, 1)
		})
	}

	thirdIsLast := world.Options{Environ: []string{"RETRY_BACKOFF=1s,30s", "RETRY_MAX_ATTEMPTS=3", world.Fails500}}
	world.RunCase(t, "the brake holds its last attempt", thirdIsLast, func(_ *testing.T, w *world.World) {
		ids := world.IDs("m", 15)
		w.Handle(world.Always(world.Reply{Status: 500}))
		first := w.Start("first")
		w.Publish(ids...)

		w.Until(10 * time.Second)
		first.SetPaused(true)
		w.Start("second")
		w.Publish(world.IDs("sets-off-the-brake", 3)...)
		wantNoneMissing(w, ids, 2)
	})
}

func TestNoRetryIsAwaitedWhereItCanEndWithoutARecord(t *testing.T) {
	for _, setting := range []string{"DEDUP_MODE=observe", "DEDUP_ON_STORE_DOWN=forward"} {
		options := world.Options{Environ: append([]string{setting}, awaiting.Environ...)}

		world.RunCase(t, setting, options, func(_ *testing.T, w *world.World) {
			loseRetries(w, "a")

			w.Until(10 * time.Minute)
			w.WantLogged(0, missingLine)
		})
	}
}
