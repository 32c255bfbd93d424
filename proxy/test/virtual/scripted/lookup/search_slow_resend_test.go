package lookup

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"testing"
	"time"

	"rabbitonce/proxy/status"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

const resendLine = "resending a message that the search did not find"

// lockFor lets every request wait for a lock that ends after this time, and then saves it, even if its caller has left.
func (a *searchApp) lockFor(length time.Duration) {
	unlocked := time.Now().Add(length)

	a.w.Handle(func(r world.Request) world.Reply {
		wait := max(time.Until(unlocked), 0)
		time.AfterFunc(wait, func() { a.store(r) })
		return world.Reply{Status: http.StatusNoContent, Delay: wait}
	})
}

// marksBookedTwice returns the marks that more than one item has.
func (a *searchApp) marksBookedTwice() (marks []string) {
	a.mu.Lock()
	defer a.mu.Unlock()

	items := map[string]int{}
	for _, item := range a.items {
		items[item.ref]++
		if items[item.ref] == 2 {
			marks = append(marks, item.ref)
		}
	}
	return marks
}

// publishDuringLock publishes nine orders within 90 seconds.
func publishDuringLock(w *world.World) []string {
	ids := world.IDs("order", 9)

	w.Publish(ids[0])
	time.Sleep(55 * time.Second)
	w.Publish(ids[1])
	time.Sleep(35 * time.Second)
	w.Publish(ids[2:]...)
	return ids
}

// resentWarnings returns the notices of repeats that turn a page from green.
func resentWarnings(replicas ...*world.Replica) (warnings []status.Notice) {
	for _, r := range replicas {
		if notice := story.ShownNotice(r, "resent"); notice.Severity >= status.SeverityWarning {
			warnings = append(warnings, notice)
		}
	}
	return warnings
}

func TestTheAdviceAfterALongLockLeadsToEachDoubleBooking(t *testing.T) {
	wantAdviceLeadsToEach := func(w *world.World, app *searchApp, replicas ...*world.Replica) {
		doubled := app.marksBookedTwice()
		w.Want("an order is booked twice", len(doubled) > 0, true)

		warnings := resentWarnings(replicas...)
		w.Want("a page warns", len(warnings) > 0, true)

		for _, warning := range warnings {
			var logged []string
			for _, quoted := range regexp.MustCompile(`for "([^"]+)"`).FindAllStringSubmatch(warning.Remedy.String(), -1) {
				for _, line := range w.Logged(quoted[1], "level=WARN") {
					logged = append(logged, fmt.Sprint(line.Fields["mark"]))
				}
			}
			w.Want("the marks in the log", slices.Sorted(slices.Values(logged)), slices.Sorted(slices.Values(doubled)))
		}
	}

	inOrder := append([]string{"ORDERING=queue"}, atDefaultTimes...)

	runSearch(t, "in order", func(w *world.World, app *searchApp) {
		r := app.startWithWitness(inOrder...)
		app.lockFor(300 * time.Second)
		publishDuringLock(w)
		w.Until(10 * time.Minute)

		wantAdviceLeadsToEach(w, app, r)

		w.Until(21 * time.Minute)
		w.Want("warnings later", len(resentWarnings(r)), 0)
	})

	runSearch(t, "after a crash", func(w *world.World, app *searchApp) {
		old := app.startWithWitness(atDefaultTimes...)
		app.lockFor(300 * time.Second)
		w.Publish("order-0", "order-1")
		time.Sleep(time.Second)
		old.Kill()

		replicas := []*world.Replica{w.Start("second", atDefaultTimes...), w.Start("third", atDefaultTimes...)}
		w.Until(12 * time.Minute)

		wantAdviceLeadsToEach(w, app, replicas...)
	})

	runSearch(t, "the advised pause prevents them", func(w *world.World, app *searchApp) {
		r := app.startWithWitness(inOrder...)
		w.Want("exit code", w.Command("pause", world.Queue, "--all-replicas", "--for", "15m", "--wait").Code, 0)
		app.lockFor(300 * time.Second)
		ids := publishDuringLock(w)
		w.Until(16 * time.Minute)

		app.wantExact(ids...)
		w.Want("warnings", len(resentWarnings(r)), 0)
	})

	runSearch(t, "the advised timeout prevents them", func(w *world.World, app *searchApp) {
		r := app.startWithWitness(append(slices.Clone(inOrder), "FORWARD_TIMEOUT=150s")...)
		app.lockFor(300 * time.Second)
		ids := publishDuringLock(w)
		w.Until(12 * time.Minute)

		app.wantExact(ids...)
		w.Want("warnings", len(resentWarnings(r)), 0)
	})
}

func TestAResendThatCannotHaveDoubledWorkDoesNotWarn(t *testing.T) {
	runSearch(t, "a lock of 90 seconds with a crash", func(w *world.World, app *searchApp) {
		first := app.startWithWitness(atDefaultTimes...)
		app.lockFor(90 * time.Second)
		ids := world.IDs("order", 9)
		w.Publish(ids...)
		time.Sleep(15 * time.Second)

		first.Kill()
		first.StartAgain(atDefaultTimes...)
		w.Until(10 * time.Minute)

		app.wantExact(ids...)
		w.WantLogged(0, "", "notice=resent")
	})

	const busy = 12 * time.Second
	saved := world.Reply{Status: http.StatusNoContent, Delay: busy}
	slowFault := world.Reply{Status: http.StatusInternalServerError, Body: soapFault, Delay: busy}

	for name, c := range map[string]struct {
		first, resend world.Reply
		logged        int
	}{
		"the resend is quick":              {world.Reply{Hang: true}, world.Reply{Status: http.StatusNoContent}, 1},
		"the resend is rejected":           {world.Reply{Hang: true}, slow400, 1},
		"an invalid order is refused late": {slowFault, slowFault, 1},
		"only the resend is slow":          {world.Reply{Status: http.StatusServiceUnavailable}, saved, 0},
	} {
		runSearch(t, name, func(w *world.World, app *searchApp) {
			app.startWithWitness(slices.Concat(atDefaultTimes, soap.settings, []string{"ORDERING=queue"})...)
			w.Script("order", c.first, c.resend)
			w.Publish("order")
			w.Until(12 * time.Minute)

			w.Want("requests", len(w.Requests("order")), 2)
			w.WantLogged(c.logged, resendLine, "id=order")
			w.WantLogged(0, "", "notice=resent")
		})
	}

	runSearch(t, "only the resend is slow, and a pause has delayed it", func(w *world.World, app *searchApp) {
		r := app.startWithWitness(atDefaultTimes...)
		w.Script("order", world.Reply{Status: http.StatusServiceUnavailable}, saved)
		w.Publish("order")
		time.Sleep(time.Second)
		pauseFor(r, 10*time.Minute)
		w.Until(15 * time.Minute)

		w.Want("requests", len(w.Requests("order")), 2)
		w.WantLogged(0, "", "notice=resent")
	})
}
