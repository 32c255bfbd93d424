package lookup

import (
	"net/http"
	"slices"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/dedup"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

var slow400 = world.Reply{Status: http.StatusBadRequest, Delay: 10500 * time.Millisecond}

func TestASlowRejectionIsFinal(t *testing.T) {
	// The application stores the item that it declines, so the search lists it.
	declined := func(name string, mend func(w *world.World)) {
		runSearch(t, name, func(w *world.World, app *searchApp) {
			app.startWithWitness(atDefaultTimes...)
			app.lockOnce(slow400, time.Second)
			w.Publish("late")
			time.Sleep(15 * time.Second)
			w.WantFinished("late rejected")

			mend(w)
			time.Sleep(5 * time.Second)
			w.WantRequests("witness #1 204", "late #1 400", "late #1 204")
			w.WantRecord("late", dedup.StateDone)
		})
	}

	declined("a retry is sent", func(w *world.World) {
		w.Command("dead-letters", "retry", world.Queue, story.DeadLetterNames(w)[0])
	})

	declined("an edit is sent, and needs no confirmation", func(w *world.World) {
		unconfirmed := correct(w, nil)
		w.WantText("the edit", unconfirmed.Stdout+unconfirmed.Stderr, "sent to orders")
	})

	declined("the publisher corrects it under the same ID", func(w *world.World) {
		w.PublishTo(world.Queue, amqp.Publishing{MessageId: "late", Body: []byte(correctedOrder)})
	})

	for name, command := range map[string][]string{"retry": retryFailed, "redrive": {"redrive", world.Queue, "--from", failedQueue}} {
		runSearchInRejectMode(t, "in reject mode, the first "+name+" is sent", func(w *world.World, app *searchApp) {
			app.answerFirst(slow400)
			w.Publish("late")
			time.Sleep(15 * time.Second)
			w.WantQueue(failedQueue, 1, 0)

			w.Want("exit code", w.Command(command...).Code, 0)
			time.Sleep(5 * time.Second)
			app.wantExact("late")
		})
	}

	runSearch(t, "invalid orders stay correctable under a slow rate", func(w *world.World, app *searchApp) {
		app.startRefusing(errorStyle{refusal: slow400}, "FORWARD_RATE=0.5")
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
		app.startRefusing(errorStyle{refusal: slow400})
		app.set(searchFaults{lag: 20 * time.Second})
		w.Publish("bad")
		app.keepBusy(15)
		wantCorrected(w)
	})
}

// failedQueue is behind the dead-letter exchange of runSearchInRejectMode.
const failedQueue = "orders-failed"

var retryFailed = []string{"dead-letters", "retry", world.Queue, "--from", failedQueue, "--id", "late"}

// runSearchInRejectMode starts a replica with a witness.
func runSearchInRejectMode(t *testing.T, name string, test func(w *world.World, app *searchApp)) {
	options := world.Options{
		Environ:   slices.Concat(searchingByMark.Environ, atDefaultTimes, []string{"DEADLETTER_MODE=reject"}),
		Arguments: amqp.Table{"x-dead-letter-exchange": "", "x-dead-letter-routing-key": failedQueue},
	}

	runSearchWith(t, name, options, func(w *world.World, app *searchApp) {
		w.Declare(failedQueue, nil)
		app.startWithWitness()
		test(w, app)
	})
}

func TestAGatewayThatGivesUpWith400IsListedAsUnknown(t *testing.T) {
	settings := slices.Concat(atDefaultTimes, []string{"FORWARD_STATUS_UNKNOWN=400,499-599"})

	runSearch(t, "a late commit and a duplicate give one item", func(w *world.World, app *searchApp) {
		app.startWithWitness(settings...)
		app.lockOnce(slow400, lastCoveredCommit)
		w.Publish("late")
		time.Sleep(15 * time.Second)
		w.Publish("late")
		time.Sleep(5 * time.Minute)

		app.wantExact("late")
	})

	runSearch(t, "so does a correction, although the search fails", func(w *world.World, app *searchApp) {
		app.startWithWitness(settings...)
		w.Handle(func(r world.Request) world.Reply {
			if r.Body != correctedOrder {
				return world.Reply{Status: http.StatusUnprocessableEntity}
			}

			time.AfterFunc(40*time.Second, func() { app.store(r) })
			app.set(failingSearch)
			time.AfterFunc(70*time.Second, func() { app.set(searchFaults{}) })
			return slow400
		})

		w.Publish("bad")
		time.Sleep(5 * time.Second)
		wantCorrected(w)
		time.Sleep(10 * time.Minute)

		app.wantExact("bad")
	})

	runSearch(t, "the application's own 400 takes all its attempts", func(w *world.World, app *searchApp) {
		app.startWithWitness(append([]string{"RETRY_MAX_ATTEMPTS=3"}, settings...)...)
		w.Script("bad", world.Reply{Status: http.StatusBadRequest})
		w.Publish("bad")
		time.Sleep(10 * time.Minute)

		w.Want("requests", len(w.Requests("bad")), 3)
		w.WantFinished("bad attempts-exhausted")
	})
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
			app.lockOnce(slow400, time.Second)
			w.Publish("late")
			w.AwaitRequest("late", 1)

			fault(w, r)
			time.Sleep(time.Minute)
			w.WantFinished("late rejected")
			app.wantItems("late", 1)
		})
	}
}

// rejectResendSlowly gives "late" an unknown outcome, and its resend a slow rejection, right after which the search fails.
// It returns 35 seconds into that resend.
func (a *searchApp) rejectResendSlowly() {
	resent := make(chan struct{})
	a.w.Handle(func(r world.Request) world.Reply {
		if r.ID != "late" || r.Earlier > 1 {
			return a.post(r)
		}
		if r.Earlier == 0 {
			return world.Reply{Status: http.StatusGatewayTimeout}
		}

		close(resent)
		return slow400
	})

	a.w.Publish("late")
	select {
	case <-resent:
	case <-time.After(5 * time.Minute):
	}

	a.set(failingSearch)
	time.Sleep(12 * time.Second)

	a.set(searchFaults{})
	time.Sleep(23 * time.Second)
}

func TestASlowRejectionOfAResendWhileTheSearchFails(t *testing.T) {
	runSearch(t, "it is correctable", func(w *world.World, app *searchApp) {
		app.startWithWitness(atDefaultTimes...)
		app.rejectResendSlowly()

		wantCorrected(w)
	})
}

func TestARejectionThatIsRecordedAfterItsDeadlineBecomesItsDeadLetter(t *testing.T) {
	runSearch(t, "the search times out", func(w *world.World, app *searchApp) {
		app.startWithWitness(append([]string{"ORDERING=queue"}, atDefaultTimes...)...)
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
