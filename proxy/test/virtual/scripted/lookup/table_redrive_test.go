package lookup

import (
	"fmt"
	"testing"
	"time"

	"rabbitonce/proxy/deadletters/redrive"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

func TestOneOpenTransactionHoldsTheSlotsOnlyOnce(t *testing.T) {
	world.Run(t, withTable, func(t *testing.T, w *world.World) {
		began := time.Now()
		w.Handle(func(world.Request) world.Reply { return world.Reply{Drop: time.Since(began) < time.Minute} })
		first := w.Start("first", "FORWARD_ON_UNKNOWN=deadletter")
		for i := range 24 {
			w.Publish(fmt.Sprint(i))
		}
		w.Until(2 * time.Minute)
		first.Kill()
		end := w.Table.Begin("unrelated")
		w.Start("second", "FORWARD_CONCURRENCY=4")
		story.WantPutBack(w, 24, redrive.Options{})
		w.Publish("new")
		time.Sleep(15 * time.Second) // one poll, and the first step of RETRY_BACKOFF
		w.Want("requests, with that of the new message", len(w.Requests()), 25)
		end(true)
		w.Until(5 * time.Minute)
		w.Want("requests", len(w.Requests()), 49)
		w.WantSettled()
	})
}

// An old row has the key, so the table says nothing about this message.
func TestARedrivenMessageWithKnownOutcomesIsSent(t *testing.T) {
	world.Run(t, withTable, func(t *testing.T, w *world.World) {
		w.Table.Commit("reused")
		w.Script("reused", world.Reply{Status: 422}, world.Reply{Status: 422}, world.Reply{})
		w.Start("first")
		w.Publish("reused")
		for range 2 {
			time.Sleep(time.Minute)
			story.WantPutBack(w, 1, redrive.Options{})
		}
		time.Sleep(time.Minute)
		w.WantRequests("reused #1 422", "reused #1 422", "reused #1 200")
		w.WantLogged(0, "found to be done")
		w.WantFinished()
	})
}

// Only the letter remembers the unknown outcome, also after a further answer that is known.
func TestDoubtOutlastsTheRecordAndAnotherDeadLetter(t *testing.T) {
	world.Run(t, withTable, func(t *testing.T, w *world.World) {
		w.Script("a", world.Reply{Status: 422}, world.Reply{Drop: true}, world.Reply{Status: 422}, world.Reply{Status: 422})
		r := w.Start("first")
		w.Publish("a")
		time.Sleep(time.Minute)
		story.WantPutBack(w, 1, redrive.Options{})
		time.Sleep(5 * time.Minute)
		r.WantAdmin("DELETE /queues/orders/messages/a", 200)
		story.WantPutBack(w, 1, redrive.Options{})
		time.Sleep(time.Minute)
		w.Table.Commit("a")
		story.WantPutBack(w, 1, redrive.Options{})
		time.Sleep(time.Minute)
		w.Want("requests", len(w.Requests()), 4)
		w.WantLogged(1, "a redriven message was found to be done", "id=a")
		w.WantLogged(0, "an unknown outcome was found")
		w.WantFinished()
	})
}
