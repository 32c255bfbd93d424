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

	committedLate := func(name string, test func(w *world.World)) {
		runSearch(t, name, func(w *world.World, app *searchApp) {
			app.startWithWitness(atDefaultTimes...)
			app.lockOnce(slow, 20*time.Second)
			w.Publish("late")
			time.Sleep(30 * time.Second)
			w.WantFinished("late rejected")

			test(w)
			app.wantItems("late", 1)
		})
	}

	committedLate("a duplicate is not sent", func(w *world.World) {
		w.Publish("late")
		time.Sleep(time.Minute)

		w.WantFinished("late rejected", "late rejected")
	})

	committedLate("a retry searches first", func(w *world.World) {
		w.Command("dead-letters", "retry", world.Queue, deadLetterNames(w)[0])
		time.Sleep(time.Minute)

		w.WantRecord("late", dedup.StateDone)
	})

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

func TestASlowRejectionBecomesADeadLetterDespiteAFault(t *testing.T) {
	// Each fault begins during the request, and leaves the dead letter to a redelivery.
	faults := map[string]func(w *world.World, r *world.Replica){
		"the broker restarts": func(w *world.World, _ *world.Replica) {
			w.Broker.Stop()
			time.Sleep(time.Second)
			w.Broker.Start()
		},
		"the replica crashes before it has published": func(w *world.World, r *world.Replica) {
			w.Broker.SetAlarm(true)
			time.Sleep(15 * time.Second)
			r.Kill()

			w.Broker.Stop()
			w.Broker.SetAlarm(false)
			w.Broker.Start()
			r.StartAgain(atDefaultTimes...)
		},
		"the store is down beyond the deadline": func(w *world.World, _ *world.Replica) {
			w.Broker.Stop()
			w.SetStoreDown(true)
			time.Sleep(70 * time.Second)

			w.SetStoreDown(false)
			time.Sleep(15 * time.Second)
			w.WantRecord("late", dedup.StateDead)
			w.Broker.Start()
		},
	}

	for name, fault := range faults {
		runSearch(t, name, func(w *world.World, app *searchApp) {
			r := app.startWithWitness(atDefaultTimes...)
			app.lockOnce(world.Reply{Status: http.StatusBadRequest, Delay: 11 * time.Second}, time.Second)
			w.Publish("late")
			w.AwaitRequest("late", 1)

			fault(w, r)
			time.Sleep(time.Minute)
			w.WantFinished("late rejected")

			for _, deadLetter := range deadLetterNames(w) {
				shown := w.Command("dead-letters", "show", world.Queue, deadLetter).Stdout
				w.WantText("the dead letter", shown, "the search lists it")

				w.Want("exit code of done", w.Command("dead-letters", "done", world.Queue, deadLetter, "--yes").Code, 0)
			}
			app.wantExact("late")
		})
	}
}

func TestADuplicateDoesNotTurnASlowRejectionIntoASuccess(t *testing.T) {
	runSearch(t, "after an earlier attempt", func(w *world.World, app *searchApp) {
		app.startWithWitness(atDefaultTimes...)
		w.Handle(func(r world.Request) world.Reply {
			if r.Earlier == 0 {
				return world.Reply{Status: http.StatusTooManyRequests}
			}

			app.store(r)
			return world.Reply{Status: http.StatusBadRequest, Delay: 11 * time.Second}
		})

		w.Publish("declined")
		time.Sleep(time.Minute)
		w.Publish("declined")
		time.Sleep(time.Minute)

		app.wantItems("declined", 1)
		w.WantFinished("declined rejected", "declined rejected")
	})
}

// rejectResendSlowly gives "late" an unknown outcome, and its resend a slow rejection, right after which the search fails.
// It returns 35 seconds into that resend.
func (a *searchApp) rejectResendSlowly(work func(world.Request)) {
	resent := make(chan struct{})
	a.w.Handle(func(r world.Request) world.Reply {
		if r.ID != "late" || r.Earlier > 1 {
			return a.post(r)
		}
		if r.Earlier == 0 {
			return world.Reply{Status: http.StatusGatewayTimeout}
		}

		work(r)
		close(resent)
		return world.Reply{Status: http.StatusBadRequest, Delay: 11 * time.Second}
	})

	a.w.Publish("late")
	select {
	case <-resent:
	case <-time.After(5 * time.Minute):
	}

	a.set(searchFaults{replace: func(string) *world.Reply { return &world.Reply{Status: http.StatusInternalServerError} }})
	time.Sleep(12 * time.Second)

	a.set(searchFaults{})
	time.Sleep(23 * time.Second)
}

func TestASlowRejectionOfAResendWhileTheSearchFails(t *testing.T) {
	savesNothing := func(world.Request) {}

	runSearch(t, "a retry waits for the deadline", func(w *world.World, app *searchApp) {
		app.startWithWitness(atDefaultTimes...)
		app.rejectResendSlowly(func(r world.Request) {
			time.AfterFunc(55*time.Second, func() { app.store(r) })
		})

		w.Command("dead-letters", "retry", world.Queue, deadLetterNames(w)[0])
		time.Sleep(2 * time.Minute)

		app.wantItems("late", 1)
		w.WantRecord("late", dedup.StateDone)
	})

	runSearch(t, "it is correctable", func(w *world.World, app *searchApp) {
		app.startWithWitness(atDefaultTimes...)
		app.rejectResendSlowly(savesNothing)

		wantCorrected(w)
	})

	runSearch(t, "its dead letter waits for no witness", func(w *world.World, app *searchApp) {
		w.Start("first", append([]string{"ORDERING=queue"}, atDefaultTimes...)...)
		app.rejectResendSlowly(savesNothing)

		w.WantFinished("late rejected")
	})
}

func TestARejectionThatIsRecordedAfterItsDeadlineWaitsForNoWitness(t *testing.T) {
	runSearch(t, "the search times out", func(w *world.World, app *searchApp) {
		w.Start("first", append([]string{"ORDERING=queue"}, atDefaultTimes...)...)
		w.Handle(func(r world.Request) world.Reply {
			switch r.Earlier {
			case 0:
				return world.Reply{Status: http.StatusTooManyRequests}
			case 1:
				return world.Reply{Status: http.StatusGatewayTimeout}
			}

			app.set(searchFaults{delay: time.Minute})
			time.AfterFunc(70*time.Second, func() { app.set(searchFaults{}) })
			return world.Reply{Status: http.StatusBadRequest, Delay: 58 * time.Second}
		})

		w.Publish("bad")
		time.Sleep(10 * time.Minute)

		w.WantFinished("bad rejected")
	})
}

func TestTheOriginalDoesNotPassForASlowlyRejectedCorrection(t *testing.T) {
	runSearch(t, "the search fails after the rejection", func(w *world.World, app *searchApp) {
		app.startWithWitness(atDefaultTimes...)
		w.Handle(func(r world.Request) world.Reply {
			if r.Body == correctedOrder {
				app.set(searchFaults{replace: func(string) *world.Reply { return &world.Reply{Status: http.StatusInternalServerError} }})
				time.AfterFunc(time.Minute, func() { app.set(searchFaults{}) })
			} else {
				time.AfterFunc(100*time.Second, func() { app.store(r) })
			}
			return world.Reply{Status: http.StatusBadRequest, Delay: 11 * time.Second}
		})

		w.Publish("late")
		time.Sleep(15 * time.Second)
		wantCorrected(w)
		time.Sleep(10 * time.Minute)
		w.WantFinished("late rejected")

		shown := w.Command("dead-letters", "show", world.Queue, deadLetterNames(w)[0]).Stdout
		w.WantText("the dead letter", shown, "the correction was not saved")
	})
}
