package scripted

import (
	"net/http"
	"testing"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/internal/dev/kit/world"
)

func TestASlowRejectionKeepsItsDoubt(t *testing.T) {
	slow := world.Reply{Status: http.StatusBadRequest, Delay: 11 * time.Second}

	for name, sendAgain := range map[string]func(w *world.World){
		"a duplicate": func(w *world.World) { w.Publish("late") },
		"a retry":     func(w *world.World) { w.Command("dead-letters", "retry", world.Queue, deadLetterNames(w)[0]) },
	} {
		runSearch(t, name+" searches first", func(w *world.World, app *searchApp) {
			app.startWithWitness(atDefaultTimes...)
			app.lockOnce(slow, 20*time.Second)
			w.Publish("late")
			time.Sleep(30 * time.Second)
			w.WantFinished("late rejected")

			sendAgain(w)
			time.Sleep(time.Minute)
			app.wantItems("late", 1)
			w.WantRecord("late", dedup.StateDone)
		})
	}

	runSearch(t, "an item that was stored and refused is still a dead letter", func(w *world.World, app *searchApp) {
		app.startWithWitness(atDefaultTimes...)
		app.lockOnce(slow, time.Second)
		w.Publish("late")
		time.Sleep(15 * time.Second)

		w.WantFinished("late rejected")
	})

	runSearch(t, "a correction searches first", func(w *world.World, app *searchApp) {
		app.startWithWitness(atDefaultTimes...)
		app.lockOnce(slow, 50*time.Second)
		w.Publish("late")
		time.Sleep(15 * time.Second)
		wantCorrected(w)
		time.Sleep(time.Minute)

		app.wantItems("late", 1)
		w.WantFinished("late unknown-outcome")
	})

	runSearch(t, "invalid orders stay correctable under a slow rate", func(w *world.World, app *searchApp) {
		app.startRefusing(errorStyle{refusal: slow}, "FORWARD_RATE=0.5")
		ids := world.IDs("bad", 3)
		w.Publish(ids...)
		time.Sleep(time.Minute)

		for range ids {
			wantCorrected(w)
		}
		time.Sleep(90 * time.Second)
		app.wantExact(ids...)
	})

	runSearch(t, "it is correctable while the search lags", func(w *world.World, app *searchApp) {
		app.startRefusing(errorStyle{refusal: slow})
		app.set(searchFaults{lag: 20 * time.Second})
		w.Publish("bad")
		app.keepBusy(15)
		wantCorrected(w)
	})

	for name, reply := range map[string]world.Reply{
		"422":             {Status: http.StatusUnprocessableEntity, Delay: slow.Delay},
		"Delivery-Action": slowAction("reject"),
	} {
		runSearch(t, "but not after "+name, func(w *world.World, app *searchApp) {
			app.startRefusing(errorStyle{refusal: reply})
			w.Publish("bad")
			time.Sleep(15 * time.Second)

			unconfirmed := correct(w, nil)
			w.WantText("the edit", unconfirmed.Stdout+unconfirmed.Stderr, "sent to orders")
		})
	}
}
