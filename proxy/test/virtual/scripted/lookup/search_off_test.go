package lookup

import (
	"net/http"
	"slices"
	"testing"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

const searchOff = "FORWARD_ON_UNKNOWN=deadletter"

// retryOnlyDeadLetter retries the dead letter, and leaves time for its outcome.
func retryOnlyDeadLetter(w *world.World) {
	names := story.DeadLetterNames(w)
	w.Want("dead letters", len(names), 1)

	for _, name := range names {
		w.Want("exit code of retry", w.Command("dead-letters", "retry", world.Queue, name).Code, 0)
	}

	time.Sleep(2 * time.Minute)
}

// answerFirst gives the first requests of each message these replies, and saves nothing for them.
func (a *searchApp) answerFirst(replies ...world.Reply) {
	a.w.Handle(func(r world.Request) world.Reply {
		if r.Earlier < len(replies) {
			return replies[r.Earlier]
		}
		return a.post(r)
	})
}

// retryAndTurnSearchOff retries a dead letter in doubt while the search fails, and follows the runbook.
func (a *searchApp) retryAndTurnSearchOff(r *world.Replica, settings ...string) {
	a.leaveDeadLetterInDoubt()

	a.set(failingSearch)
	retryOnlyDeadLetter(a.w)
	a.wantNotice(r, untrustedSearch)

	r.Stop()
	r.StartAgain(slices.Concat([]string{searchOff}, atDefaultTimes, settings)...)
	time.Sleep(10 * time.Minute)
}

func TestARetryAfterTheSearchIsTurnedOff(t *testing.T) {
	rejection := world.Reply{Status: http.StatusBadRequest}

	runSearch(t, "saved work is not repeated", func(w *world.World, app *searchApp) {
		r := app.startWithWitness(atDefaultTimes...)
		app.commitLate(20 * time.Second)
		app.retryAndTurnSearchOff(r)

		app.wantItems("late", 1)
		w.WantFinished("late unknown-outcome")

		for _, name := range story.DeadLetterNames(w) {
			w.WantText("the dead letter", w.Command("dead-letters", "show", world.Queue, name).Stdout, "the search is off")
			w.Want("exit code of done", w.Command("dead-letters", "done", world.Queue, name, "--yes").Code, 0)
		}
		w.WantRecord("late", dedup.StateDone)
	})

	runSearch(t, "the second retry is sent", func(w *world.World, app *searchApp) {
		r := app.startWithWitness(atDefaultTimes...)
		app.retryAndTurnSearchOff(r)
		app.wantItems("late", 0)

		retryOnlyDeadLetter(w)
		app.wantExact("late")
	})

	runSearch(t, "observe mode sends it, under a claim", func(w *world.World, app *searchApp) {
		r := app.startWithWitness(atDefaultTimes...)
		w.Handle(func(request world.Request) world.Reply {
			w.WantRecord("late", dedup.StateProcessing)
			return app.post(request)
		})

		app.retryAndTurnSearchOff(r, story.ObserveMode)
		app.wantExact("late")
	})

	runSearch(t, "later dead letters need one retry each", func(w *world.World, app *searchApp) {
		w.Start("first", searchOff)
		app.answerFirst(world.Reply{Status: http.StatusGatewayTimeout}, rejection)
		w.Publish("late")
		time.Sleep(time.Minute)
		w.WantFinished("late unknown-outcome")

		retryOnlyDeadLetter(w)
		w.WantFinished("late rejected")

		retryOnlyDeadLetter(w)
		app.wantExact("late")
	})
}
