package lookup

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"
	"time"

	"rabbitonce/proxy/deadletters/redrive"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

// withTable allows no repeat after an unknown outcome, except where the table says "not done".
var withTable = world.Options{Environ: []string{"FORWARD_ON_UNKNOWN=table", world.TableURL, "FORWARD_UNKNOWN_MAX=0", "FORWARD_BRAKE_AFTER=0"}}

func TestTableSettlesUnknownOutcomes(t *testing.T) {
	world.Run(t, withTable, func(t *testing.T, w *world.World) {
		long := strings.Repeat("ö", 100)
		escaped, hashed := "gr%C3%B6%C3%9Fe", fmt.Sprintf("sha256:%x", sha256.Sum256([]byte(long))) // as Idempotency-Key has them
		w.Handle(world.Always(world.Reply{Drop: true}))
		w.Script("rolls-back", world.Reply{Drop: true}, world.Reply{})
		w.Table.Commit(escaped, hashed)
		commits, rollsBack := w.Table.Begin("commits"), w.Table.Begin("rolls-back")
		r := w.Start("first")
		w.Publish("größe", long, "commits", "rolls-back")
		w.Until(60 * time.Second)
		r.WantMetric(`rabbitonce_table_findings_total`, 0)
		w.Until(65 * time.Second)
		r.WantMetric(`rabbitonce_table_waiting{why="transaction"}`, 2)
		commits(true)
		rollsBack(false)
		w.Until(67 * time.Second)
		w.WantRequests(escaped+" #1 unanswered", hashed+" #1 unanswered", "commits #1 unanswered",
			"rolls-back #1 unanswered", "rolls-back #2 flagged 200 @65s..66.2s")
		r.WantMetric(`rabbitonce_deliveries_total{outcome="done"}`, 4)
		r.WantMetric(`rabbitonce_table_findings_total{finding="done"}`, 3)
		r.WantMetric(`rabbitonce_table_findings_total{finding="not-done"}`, 1)
		r.WantMetric(`rabbitonce_table_waiting`, 0)
		table := r.Status().Queues[0].Table
		w.Want("done and not done in the status", []uint64{table.Done, table.NotDone}, []uint64{3, 1})
		w.WantFinished()
	})
}

func TestTableSettlesWhatAKilledReplicaLeft(t *testing.T) {
	world.Run(t, withTable, func(t *testing.T, w *world.World) {
		w.Script("done", world.Reply{Hang: true})
		w.Script("not-done", world.Reply{Hang: true}, world.Reply{})
		killed := w.Start("killed")
		w.Publish("done", "not-done")
		w.Until(time.Second)
		w.Start("second")
		killed.Kill()
		w.Table.Commit("done")
		w.Until(5 * time.Minute)
		w.WantRequests("done #1 unanswered", "not-done #1 unanswered", "not-done #2 flagged 200 +65s..66s") // after the lease
		w.WantFinished()
	})
}

func TestTableIsReadForRedrivenMessages(t *testing.T) {
	world.Run(t, withTable, func(t *testing.T, w *world.World) {
		w.Handle(world.Always(world.Reply{Drop: true}))
		r := w.Start("first", "RETRY_MAX_ATTEMPTS=2")
		w.Publish("late", "forgotten")
		w.Until(5 * time.Minute)
		w.WantDeadLetters("late attempts-exhausted", "forgotten attempts-exhausted")
		r.WantMetric(`rabbitonce_table_findings_total{finding="not-done"}`, 4)
		w.Table.Commit("late", "forgotten")
		r.WantAdmin("DELETE /queues/orders/messages/forgotten", 200)
		story.WantPutBack(w, 2, redrive.Options{})
		time.Sleep(time.Second)
		r.WantMetric(`rabbitonce_deliveries_total{outcome="done"}`, 2)
		w.WantRequests("late #1 unanswered", "late #2 flagged unanswered +61s..62s",
			"forgotten #1 unanswered", "forgotten #2 flagged unanswered +61s..62s")
		w.WantSettled()
	})
}

// A late request stores the key after the look, and the service refuses the repeat.
func TestTableIsReadBeforeADeadLetter(t *testing.T) {
	for name, outage := range map[string]bool{"at once": false, "after an outage": true} {
		world.RunCase(t, name, withTable, func(t *testing.T, w *world.World) {
			w.Handle(func(r world.Request) world.Reply {
				return world.Reply{Drop: r.Earlier == 0, Status: 422, Delay: 5 * time.Second}
			})
			r := w.Start("first")
			w.Publish("late", "invalid")
			w.Until(63 * time.Second)
			w.Table.Commit("late")
			w.SetDown(world.TableAddress, outage)
			if w.Until(70 * time.Second); outage {
				r.WantMetric(`rabbitonce_table_waiting{why="database"}`, 2)
				w.WantDeadLetters()
				w.SetDown(world.TableAddress, false)
				time.Sleep(time.Minute)
			}
			w.WantRequests("late #1 unanswered", "late #2 flagged 422", "invalid #1 unanswered", "invalid #2 flagged 422")
			r.WantMetric(`rabbitonce_deliveries_total{outcome="done"}`, 1)
			w.WantFinished("invalid rejected")
		})
	}
}

func TestTableOutageHoldsOnlyUnknownOutcomes(t *testing.T) {
	world.Run(t, withTable, func(t *testing.T, w *world.World) {
		w.Script("a", world.Reply{Drop: true}, world.Reply{})
		r := w.Start("first", "RETRY_MAX_AGE=2m", "RETRY_MAX_ATTEMPTS=2", "RETRY_BACKOFF=30s")
		w.Publish("a")
		w.Until(time.Second)
		w.SetDown(world.TableAddress, true)
		w.Until(10 * time.Minute)
		r.WantState("waiting", "table of queue")
		w.Want("at least five failed looks", r.Metric(`rabbitonce_table_findings_total{finding="not-known"}`) >= 5, true)
		w.Publish("other")
		w.SetDown(world.TableAddress, false)
		w.Until(15 * time.Minute)
		w.WantRequests("a #1 unanswered", "a #2 flagged 200 @10m..10m45s", "other #1 200 @10m")
		r.WantState("consuming")
		w.WantFinished()
	})
}

// The message frees the only slot, and remembers in its wait queue which transactions it waits for.
func TestTableWaitsForALongTransaction(t *testing.T) {
	world.Run(t, withTable, func(t *testing.T, w *world.World) {
		w.Script("a", world.Reply{Drop: true}, world.Reply{})
		end := w.Table.Begin("first")
		w.Start("first", "FORWARD_CONCURRENCY=1", "RETRY_BACKOFF=30s")
		w.Publish("a")
		w.Until(3 * time.Minute)
		w.Publish("other")
		w.Until(5 * time.Minute)
		w.Table.Begin("stays open")
		end(true)
		w.Until(10 * time.Minute)
		w.WantRequests("a #1 unanswered", "a #2 flagged 200 @5m..5m31s", "other #1 200 @3m")
		w.Want("a warning", len(w.Logged("an open transaction", "id=a")) > 0, true)
		w.WantSettled()
	})
}

func TestTableDeadLettersWhatItCannotSettle(t *testing.T) {
	world.Run(t, withTable, func(t *testing.T, w *world.World) {
		w.Handle(world.Always(world.Reply{Drop: true}))
		w.Table.Begin("open")
		w.Start("first", "RETRY_MAX_AGE=5m", "RETRY_BACKOFF=30s", "DEDUP_ON_MISSING_ID=forward", "FORWARD_UNKNOWN_MAX=3")
		w.Publish("open", "") // the second is sent without a claim
		w.Until(5 * time.Minute)
		w.WantDeadLetters("unknown-outcome")
		w.Until(6 * time.Minute)
		w.WantDeadLetters("unknown-outcome", "open unknown-outcome")
		w.Want("requests", len(w.Requests()), 2)
		w.WantSettled()
	})
}

func TestTableIsExaminedBeforeTheFirstMessage(t *testing.T) {
	world.Run(t, withTable, func(t *testing.T, w *world.World) {
		unused := w.Start("unused", world.RetryUnknown)
		w.Until(time.Second)
		w.Want("connections to a table that is not used", len(w.Net.Legs("", world.TableAddress)), 0)
		unused.Kill()
		w.Table.SetIndexed(false)
		r := w.Start("first")
		w.Until(2 * time.Second)
		w.Publish("a")
		w.Until(time.Minute)
		r.WantState("waiting", "ADD UNIQUE (message_id, consumer_name)")
		r.WantMetric(`rabbitonce_queue_paused{why="table"}`, 1)
		r.WantMetric(`rabbitonce_table_up`, 0)
		w.WantQueue(world.Queue, 1, 0)
		w.Table.SetIndexed(true)
		w.Until(2 * time.Minute)
		w.WantRequests("a #1 200 @1m..1m6s")
	})
}

func TestTableSettlesSilentJobs(t *testing.T) {
	world.Run(t, withTable, func(t *testing.T, w *world.World) {
		w.Handle(world.Always(world.Accept))
		w.Table.Commit("silent")
		end := w.Table.Begin("open")
		r := w.Start("first", world.LongWork)
		w.Publish("silent", "open", "late")
		w.Until(6*time.Minute + 5*time.Second)
		r.WantMetric(`rabbitonce_table_waiting{why="transaction"}`, 2)
		end(true)
		repeat := w.Job("late", 2)
		w.Job("late", 1).WantReport("working", 409)
		w.Table.Commit("late") // by the first job
		repeat.WantReport("reject", 204)
		time.Sleep(10 * time.Second)
		w.WantRequests("silent #1 202", "open #1 202", "late #1 202", "late #2 flagged 202 @6m5s..6m6.2s")
		r.WantMetric(`rabbitonce_deliveries_total{outcome="done"}`, 3)
		w.WantFinished()
	})
}

// Each claim of a redriven message restarts the age of its record, which must not restart the wait.
func TestRedrivenMessageWithoutAnAnswerReachesMaxAge(t *testing.T) {
	for _, policy := range []string{"lookup", "table"} {
		world.RunCase(t, policy, withTable, func(t *testing.T, w *world.World) {
			w.Script("a", world.Reply{Drop: true})
			w.ScriptLookup("a", world.Reply{Status: 500})
			w.Table.Begin("a")
			first := w.Start("first", "FORWARD_ON_UNKNOWN=deadletter")
			w.Publish("a")
			w.Until(5 * time.Minute)
			first.Kill()
			story.WantPutBack(w, 1, redrive.Options{})
			w.Start("second", "FORWARD_ON_UNKNOWN="+policy, "FORWARD_LOOKUP_URL="+world.LookupURL, "RETRY_MAX_AGE=5m", "RETRY_BACKOFF=30s")
			w.Until(10 * time.Minute)
			w.WantDeadLetters()
			w.Until(11 * time.Minute)
			w.WantDeadLetters("a unknown-outcome")
			w.Want("requests", len(w.Requests()), 1)
			if policy == "table" {
				w.Want("one watch lasts until it is logged", len(w.Logged("an open transaction")) > 0, true)
			}
		})
	}
}

var readingTheTable = world.Options{Environ: []string{"FORWARD_ON_UNKNOWN=table", world.TableURL}}

// A job that reports again may have begun another transaction. One that begins during a silence is not the job's.
func TestEachSilenceOfAJobWaitsForTheTransactionsOpenThen(t *testing.T) {
	world.Run(t, readingTheTable, func(_ *testing.T, w *world.World) {
		w.Handle(world.AcceptFirst)
		endFirst := w.Table.Begin("a")
		w.Start("first", world.LongWork, "RETRY_BACKOFF=30s")
		w.Publish("a")
		w.Until(6*time.Minute + 20*time.Second) // between two looks
		w.Job("a", 1).WantReport("working", 204)
		endFirst(false)
		endSecond := w.Table.Begin("a")
		w.Until(15 * time.Minute)
		w.Table.Begin("another")
		endSecond(false)
		w.Until(20 * time.Minute)
		w.WantRequests("a #1 202", "a #2 flagged 200 @15m..15m50s")
	})
}

func TestADeadLetterWaitsForTheTableUntilMaxAge(t *testing.T) {
	world.Run(t, readingTheTable, func(_ *testing.T, w *world.World) {
		w.Script("a", world.Reply{Status: 504}, world.Reply{Delay: 10 * time.Second, Status: 400})
		w.Start("first", "RETRY_MAX_AGE=10m", "RETRY_BACKOFF=30s")
		w.Publish("a")
		w.Await("the repeat", func() bool { return len(w.Requests()) == 2 })
		w.SetDown(world.TableAddress, true)
		w.Until(10*time.Minute - time.Second)
		w.WantDeadLetters()
		w.Until(11 * time.Minute)
		w.WantDeadLetters("a rejected")
	})
}

func TestTheTableIsReadAfterADeadLetterWithoutAClaim(t *testing.T) {
	world.Run(t, readingTheTable, func(t *testing.T, w *world.World) {
		w.SetStoreDown(true)
		w.Script("a", world.Reply{Status: 504})
		w.Start("first", "DEDUP_ON_STORE_DOWN=forward")
		w.Publish("a")
		w.Until(time.Minute)
		w.WantDeadLetters("a unknown-outcome")
		w.SetStoreDown(false)
		w.Table.Commit("a")
		w.Until(2 * time.Minute)
		story.WantPutBack(w, 1, redrive.Options{})
		w.Until(3 * time.Minute)
		w.WantRequests("a #1 flagged 504")
		w.WantLogged(1, "found to be done", "id=a", "by=table")
		w.WantFinished()
	})
}

func TestARetryIsNotHiddenBehindJobsThatWaitForTheTable(t *testing.T) {
	world.Run(t, withTable, func(t *testing.T, w *world.World) {
		w.Handle(world.AcceptFirst)
		w.Start("first", world.LongWork, "FORWARD_WORK_CONCURRENCY=2")
		for _, id := range world.IDs("open", 4) {
			w.Table.Begin(id)
			w.Publish(id)
		}
		w.Until(15 * time.Minute)
		w.Publish("fails")
		job := w.Job("fails", 1)
		time.Sleep(30 * time.Second)
		job.WantReport("fail", 204)
		failed := time.Now()
		w.WantDuration("the retry", w.AwaitRequest("fails", 2).At.Sub(failed), "0.8s..1s")
	})
}
