package lookup

import (
	"context"
	"net/http"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/dedup"
	"rabbitonce/dedup/id"
	"rabbitonce/forward"
	"rabbitonce/proxy/broker/republish"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

// Version 0.9.0 stored a slow rejection as an unknown outcome. This file writes such records and dead letters for the ID
// "late". Package rollouts has the real version write them.

// leaveRecordInDoubt ends one claim with each of the earlier classes, and then one with a slow rejection. It returns the dead-id.
func (a *searchApp) leaveRecordInDoubt(earlier ...dedup.WaitClass) string {
	ctx := context.Background()
	settings := a.w.Config("released").Dedup
	settings.Store = dedup.StoreMemory
	settings.Memory = func() *dedup.Memory { return a.w.Store }

	store, err := dedup.New(settings)
	a.w.Want("error of the store", err, nil)
	defer func() { a.w.Want("error of Close", store.Close(), nil) }()

	claim := func() *dedup.Lease {
		granted, err := store.Claim(ctx, dedup.ClaimRequest{
			Key: a.w.Key("late"), Token: dedup.NewToken(), Fingerprint: id.FingerprintOf(world.Message("late").Body),
			Lease: 30 * time.Second, Deadline: 61 * time.Second, Retention: 48 * time.Hour,
		})
		a.w.Want("error of Claim", err, nil)
		return granted.Lease
	}

	for _, class := range earlier {
		_, err := store.Wait(ctx, claim(), time.Second, class)
		a.w.Want("error of Wait", err, nil)
		time.Sleep(62 * time.Second)
	}

	lease := claim()
	time.Sleep(slow400.Delay)

	const outcomeUnknown = true
	deadID := dedup.NewDeadID()
	_, err = store.Bury(ctx, lease, dedup.ReasonRejected, deadID, outcomeUnknown)
	a.w.Want("error of Bury", err, nil)
	return deadID
}

// leaveDeadLetterInDoubt is leaveRecordInDoubt with the dead letter.
func (a *searchApp) leaveDeadLetterInDoubt() {
	began := time.Now()
	deadID := a.leaveRecordInDoubt()

	deadLetter := world.Message("late")
	deadLetter.Headers = amqp.Table{
		"x-rabbitonce-reason":      "rejected",
		"x-rabbitonce-status":      int64(http.StatusBadRequest),
		"x-rabbitonce-attempts":    int64(1),
		"x-rabbitonce-queue":       world.Queue,
		"x-rabbitonce-exchange":    "",
		"x-rabbitonce-routing-key": world.Queue,
		"x-rabbitonce-first-seen":  republish.FormatTime(began),
		"x-rabbitonce-dead-at":     republish.FormatTime(time.Now()),
		"x-rabbitonce-dead-id":     deadID,
		"x-rabbitonce-not-found":   deadID,
	}

	a.w.Declare(world.DeadLetterQueue, nil)
	a.w.PublishTo(world.DeadLetterQueue, deadLetter)
}

// commitLate stores the item of "late" after a delay, as a request of the released version would.
func (a *searchApp) commitLate(delay time.Duration) {
	request := world.Request{ID: "late", Header: http.Header{"X-Ref": {forward.Mark(a.w.Key("late"))}}}
	time.AfterFunc(delay, func() { a.store(request) })
}

func TestAStoredSlowRejectionKeepsItsDoubt(t *testing.T) {
	committedLate := func(name string, test func(w *world.World)) {
		runSearch(t, name, func(w *world.World, app *searchApp) {
			app.startWithWitness(atDefaultTimes...)
			app.commitLate(50 * time.Second)
			app.leaveDeadLetterInDoubt()

			test(w)
			app.wantItems("late", 1)
		})
	}

	committedLate("a duplicate is not sent", func(w *world.World) {
		w.Publish("late")
		time.Sleep(time.Minute)

		w.WantFinished("late rejected", "late rejected")
	})

	committedLate("a retry waits for the deadline, and searches first", func(w *world.World) {
		retryOnlyDeadLetter(w)

		w.WantFinished()
		w.WantRecord("late", dedup.StateDone)
	})

	committedLate("a correction needs a confirmation, and searches first", func(w *world.World) {
		w.Want("an unconfirmed edit fails", correct(w, nil).Code != 0, true)
		wantCorrected(w)
		time.Sleep(time.Minute)

		w.WantFinished("late unknown-outcome")
	})

	runSearch(t, "a correction is sent if nothing was saved", func(w *world.World, app *searchApp) {
		app.startWithWitness(atDefaultTimes...)
		app.leaveDeadLetterInDoubt()
		wantCorrected(w)
		time.Sleep(time.Minute)

		app.wantExact("late")
	})

	runSearchInRejectMode(t, "in reject mode, a retry is sent after forget", func(w *world.World, app *searchApp) {
		app.leaveRecordInDoubt()
		w.Publish("late")
		time.Sleep(2 * time.Minute)

		w.Want("exit code of the first retry", w.Command(retryFailed...).Code, 0)
		time.Sleep(time.Minute)
		w.WantQueue(failedQueue, 1, 0)

		w.Want("exit code of forget", w.Command("forget", world.Queue, "late").Code, 0)
		w.Want("exit code of the second retry", w.Command(retryFailed...).Code, 0)
		time.Sleep(5 * time.Second)
		app.wantExact("late")
	})
}

func TestTheRedeliveryOfAStoredSlowRejectionBecomesItsDeadLetter(t *testing.T) {
	for name, earlier := range map[string][]dedup.WaitClass{"of a first attempt": nil, "after a deferral": {dedup.WaitDeferred}} {
		runSearch(t, name+", although the search lists it", func(w *world.World, app *searchApp) {
			app.startWithWitness(atDefaultTimes...)
			app.commitLate(time.Second)
			app.leaveRecordInDoubt(earlier...)
			w.Publish("late")
			time.Sleep(time.Minute)
			w.WantFinished("late rejected")

			for _, deadLetter := range story.DeadLetterNames(w) {
				shown := w.Command("dead-letters", "show", world.Queue, deadLetter).Stdout
				w.WantText("the dead letter", shown, "the search lists it")

				w.Want("exit code of done", w.Command("dead-letters", "done", world.Queue, deadLetter, "--yes").Code, 0)
			}
			app.wantExact("late")
		})
	}

	runSearch(t, "of a resend, although there is no witness", func(w *world.World, app *searchApp) {
		w.Start("first", append([]string{"ORDERING=queue"}, atDefaultTimes...)...)
		app.leaveRecordInDoubt(dedup.WaitUnknown)
		w.Publish("late")
		time.Sleep(time.Minute)

		w.WantFinished("late rejected")
	})
}

func TestTheOriginalDoesNotPassForASlowlyRejectedCorrection(t *testing.T) {
	runSearch(t, "the search fails after the rejection", func(w *world.World, app *searchApp) {
		app.startWithWitness(atDefaultTimes...)
		w.Handle(func(world.Request) world.Reply {
			app.set(failingSearch)
			time.AfterFunc(time.Minute, func() { app.set(searchFaults{}) })
			return slow400
		})

		app.commitLate(100 * time.Second)
		app.leaveDeadLetterInDoubt()
		wantCorrected(w)
		time.Sleep(10 * time.Minute)
		w.WantFinished("late rejected")

		shown := w.Command("dead-letters", "show", world.Queue, story.DeadLetterNames(w)[0]).Stdout
		w.WantText("the dead letter", shown, "the correction was not saved")
	})
}
