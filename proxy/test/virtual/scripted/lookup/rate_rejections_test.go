package lookup

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

const limitedHealthWarning = "a rate limit refuses health checks: rejections wait for them, and hold up other messages"

func TestWithoutASessionALimitedHealthPathHoldsUpNoMessage(t *testing.T) {
	runPlainShop(t, "a fifth is rejected", withFixedToken, func(_ *testing.T, w *world.World, app *shop) {
		app.start("FORWARD_RATE=10")
		app.publishEach(time.Second, "first")
		w.Publish(workloads["a fifth rejected"].ids(100)...)

		time.Sleep(500 * time.Millisecond)
		app.set(answering("/me", story.LimitedFor("60")))
		time.Sleep(12 * time.Second) // 100 messages and 20 checks

		w.Want("orders", len(app.savedIDs()), 81)
		w.Want("dead letters", deadLetterCount(w), 20)
		w.WantLogged(0, limitedHealthWarning)
	})
}

func TestWithASessionALimitedHealthPathIsNamedUntilItPasses(t *testing.T) {
	for name, settings := range map[string][]string{
		"a login":  loggingInAtTheShop,
		"a cookie": slices.Concat(withFixedToken, []string{"FORWARD_HEADERS=cookie: sid=fixed"}),
	} {
		runPlainShop(t, name, settings, func(_ *testing.T, w *world.World, app *shop) {
			r := app.start("FORWARD_RATE=10", world.RetryUnknown)
			warns := func() bool { return strings.Contains(story.StatusPageOf(r), limitedHealthWarning) }
			app.publishEach(time.Second, "first")

			app.set(answering("/me", story.LimitedFor("60")))
			app.publishEach(10*time.Second, "declined-1", "declined-2")
			w.Want("dead letters during the pause", deadLetterCount(w), 1)
			w.Want("the page warns", warns(), true)

			app.set(shopHabits{})
			time.Sleep(time.Minute)
			w.Want("the page warns afterwards", warns(), false)
			w.WantFinished("declined-1 rejected", "declined-2 rejected")
		})
	}
}

func TestALimitedHealthPathDoesNotHideTheEndOfAFixedToken(t *testing.T) {
	runPlainShop(t, "it is answered with 400", withFixedToken, func(_ *testing.T, w *world.World, app *shop) {
		app.start("FORWARD_RATE=10", world.RetryUnknown)
		app.publishEach(time.Second, "first")

		limited := answering("/me", story.LimitedFor("30"))
		limited.denied = world.Always(world.Reply{Status: http.StatusBadRequest})
		app.set(limited)
		app.revoke()
		w.Publish(world.IDs("good", 20)...)
		time.Sleep(29 * time.Second)

		w.Want("more dead letters than worker slots", deadLetterCount(w) > 4, false)
	})
}

func TestALimitedHealthPathForWhichNothingWaitsCausesNoWarning(t *testing.T) {
	runPlainShop(t, "one rejection", loggingInAtTheShop, func(_ *testing.T, w *world.World, app *shop) {
		app.start("FORWARD_RATE=10", world.RetryUnknown)
		app.publishEach(time.Second, "first")
		app.set(answering("/me", story.LimitedFor("60")))
		app.publishEach(5*time.Second, "declined")

		w.WantFinished("declined rejected")
		w.WantLogged(0, limitedHealthWarning)
	})
}

func TestTheFirstDeadLetterKeepsItsAnswerDuringAShutdown(t *testing.T) {
	runPlainShop(t, "its health check awaits a turn", withFixedToken, func(_ *testing.T, w *world.World, app *shop) {
		r := app.start("FORWARD_RATE=0.1")
		w.Publish("declined")
		w.AwaitRequest("declined", 1)
		time.Sleep(time.Second)

		r.Stop()
		r.StartAgain()
		time.Sleep(time.Minute)

		w.WantFinished("declined rejected")
		w.WantText("the dead letter", story.FirstDeadLetterHeaders(w), fmt.Sprint("status:", http.StatusUnprocessableEntity), "declined for")
	})
}
