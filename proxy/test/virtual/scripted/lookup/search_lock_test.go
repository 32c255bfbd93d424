package lookup

import (
	"fmt"
	"net/http"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

// retryUnknownOutcomes runs the one command that follows a lock.
func retryUnknownOutcomes(w *world.World) {
	result := w.Command("dead-letters", "retry", world.Queue, "--reason", "unknown-outcome")
	w.Want("exit code of the retry: "+result.Stderr, result.Code, 0)
}

// stallFor is like lockFor, but the application drops every second request that has waited. If frozen, it answers no
// search and no health check meanwhile.
func (a *searchApp) stallFor(length time.Duration, frozen bool) {
	resumed := time.Now().Add(length)
	var stalled atomic.Int32

	a.w.Handle(func(r world.Request) world.Reply {
		wait := max(time.Until(resumed), 0)
		isDropped := wait > time.Minute && stalled.Add(1)%2 == 0
		if !isDropped {
			time.AfterFunc(wait, func() { a.store(r) })
		}
		return world.Reply{Status: http.StatusNoContent, Delay: wait}
	})

	a.w.HandleGet(func(r world.Request) world.Reply {
		reply := a.get(r)
		if frozen {
			reply.Delay = max(time.Until(resumed), 0)
		}
		return reply
	})
}

func TestAStallThatOutlastsEveryWaitBooksNothingTwice(t *testing.T) {
	const stall = 10 * time.Minute

	for name, c := range map[string]struct {
		frozen    bool
		settings  []string
		meanwhile func(w *world.World, first *world.Replica) // runs when all early searches are over
	}{
		"a lock or a full pool": {},
		"a frozen service":      {frozen: true},
		"by ID":                 {settings: searchingByID},
		"at a rate":             {settings: []string{"FORWARD_RATE=0.5"}},
		"a deploy":              {meanwhile: func(_ *world.World, first *world.Replica) { first.Stop() }},
		"a crash in the wait":   {meanwhile: func(_ *world.World, first *world.Replica) { first.Kill() }},
		"duplicates":            {meanwhile: func(w *world.World, _ *world.Replica) { w.Publish(world.IDs("order", 4)...) }},
		"retry-now":             {meanwhile: func(w *world.World, _ *world.Replica) { w.Command("retry-now", world.Queue) }},
	} {
		runSearch(t, name, func(w *world.World, app *searchApp) {
			settings := slices.Concat(atDefaultTimes, c.settings)
			first := app.startWithWitness(settings...)
			w.Start("second", settings...)

			app.stallFor(stall, c.frozen)
			ids := world.IDs("order", 4)
			w.Publish(ids...)
			time.Sleep(2 * time.Minute)
			if c.meanwhile != nil {
				c.meanwhile(w, first)
			}

			for w.Elapsed() < stall+5*time.Minute {
				w.Command("redrive", world.Queue) // as a scheduled job does
				time.Sleep(3 * time.Minute)
			}
			app.wantSentOnce(ids...)

			retryUnknownOutcomes(w)
			time.Sleep(3 * time.Minute)
			app.wantExact(ids...)
			w.Want("requests", len(w.Requests(ids...)), 6)
			w.WantLogged(0, "", "notice=resent")
		})
	}
}

func TestTheDeadLetterOfASlowRequest(t *testing.T) {
	// lost returns once a request that saves nothing has timed out.
	lost := func(name string, test func(w *world.World, r *world.Replica, began time.Time)) {
		runSearch(t, name, func(w *world.World, app *searchApp) {
			r := app.startWithWitness(atDefaultTimes...)
			app.answerFirst(world.Reply{Hang: true})
			w.Publish("late")
			began := w.AwaitRequest("late", 1).At
			time.Sleep(65 * time.Second)

			test(w, r, began)
		})
	}

	lost("follows the wait, while its record stops every replica at once", func(w *world.World, r *world.Replica, began time.Time) {
		w.WantRecord("late", dedup.StateDead)
		w.Await("the dead letter", func() bool { return len(w.Broker.Messages(world.DeadLetterQueue)) > 0 })

		w.WantDuration("the dead letter", time.Since(began), "241s..245s")
		r.WantMetric("rabbitonce_duplicates_total", 0)
	})

	lost("says what to do, and so do the commands", func(w *world.World, _ *world.Replica, _ time.Time) {
		time.Sleep(4 * time.Minute)

		shown := w.Command("dead-letters", "show", world.Queue, story.DeadLetterNames(w)[0]).Stdout
		w.WantText("the dead letter", shown, "Retry it only once the lock or stall in the service is over")

		listed := w.Command("dead-letters", "list", world.Queue).Stdout
		w.WantText("the list", listed, "once the lock or stall in the service is over", "retry orders --reason unknown-outcome --until")

		redriven := w.Command("redrive", world.Queue)
		w.WantText("the bulk retry", redriven.Stdout+redriven.Stderr, "left out: 1 dead letter", "may still be doing it",
			"dead-letters list orders --reason unknown-outcome")
		w.WantFinished("late unknown-outcome")
	})

	runSearch(t, "can be corrected, if the service needs long to refuse an invalid order", func(w *world.World, app *searchApp) {
		slowly := soap
		slowly.refusal.Delay = 12 * time.Second
		app.startRefusing(slowly)
		w.Publish("bad")
		time.Sleep(5 * time.Minute)

		w.WantFinished("bad unknown-outcome")
		w.WantText("an unconfirmed edit", correct(w, nil).Stderr, "both can be saved")
		wantCorrected(w)
		time.Sleep(15 * time.Second)
		app.wantExact("bad")
	})

	runSearch(t, "asks for a look, if the message cannot be searched for", func(w *world.World, app *searchApp) {
		app.startWithWitness(searchingByID...)
		w.Script("a/1", world.Reply{Hang: true})
		w.Publish("a/1")
		time.Sleep(time.Minute)

		shown := w.Command("dead-letters", "show", world.Queue, story.DeadLetterNames(w)[0]).Stdout
		w.WantText("the dead letter", shown, "look in the service before you retry it", "{id} has a character")
	})
}

func TestALockUnderABacklogMakesFewDeadLetters(t *testing.T) {
	runSearch(t, "ten minutes", func(w *world.World, app *searchApp) {
		app.startWithWitness(atDefaultTimes...)
		app.lockFor(10 * time.Minute)
		ids := world.IDs("order", 200)
		w.Publish(ids...)
		time.Sleep(10 * time.Minute)

		unlocked := time.Now()
		w.Publish("good")
		waited := w.AwaitRequest("good", 1).At.Sub(unlocked)
		time.Sleep(5 * time.Minute)

		dead := len(w.Broker.Messages(world.DeadLetterQueue))
		t.Logf("%d dead letters, and a good message has waited %v after the lock", dead, waited)
		w.Want(fmt.Sprint(dead, " dead letters are at most 30"), dead <= 30, true)
		w.WantDuration("the wait of a good message", waited, "0s..1m")

		retryUnknownOutcomes(w)
		time.Sleep(time.Minute)
		app.wantExact(ids...)
		app.wantSentOnce(ids...)
	})
}
