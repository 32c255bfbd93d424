package scripted

import (
	"testing"
	"time"

	"rabbitonce/proxy/internal/kit/world"
	"rabbitonce/proxy/redrive"
)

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
		if _, err := w.Redrive(redrive.Options{}); err != nil {
			t.Fatal(err)
		}
		w.Until(3 * time.Minute)
		w.WantRequests("a #1 flagged 504")
		w.WantLogged(1, "found to be done", "id=a", "by=table")
		w.WantDeadLetters()
		w.WantSettled()
	})
}
