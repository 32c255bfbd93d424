package lookup

import (
	"net/http"
	"slices"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

func TestANewErrorUnderTheSameHeadlineIsLogged(t *testing.T) {
	runSearch(t, "of the search", func(w *world.World, app *searchApp) {
		app.startWithWitness()
		app.set(searchFaults{echoes: true})
		w.Publish("tested")
		time.Sleep(7 * time.Minute)

		app.set(searchFaults{ignoresFilter: true})
		time.Sleep(time.Minute)
		w.WantLogged(2, untrustedSearch)
	})
}

func TestAReplicaThatStartsKnowsThatAMessageWaitsForTheSearch(t *testing.T) {
	runSearch(t, "in a wait queue", func(w *world.World, app *searchApp) {
		r := app.startWithWitness("RETRY_BACKOFF=1h")
		app.set(searchFaults{empty: true})
		w.Publish("undone")
		time.Sleep(6 * time.Minute)

		r.Stop()
		r = r.StartAgain("RETRY_BACKOFF=1h")
		time.Sleep(time.Minute)
		r.WantMetric(`rabbitonce_notice{name="search"}`, 1)
	})
}

func TestLateWorkAdvisesRetryNowOnlyIfThatEndsAWait(t *testing.T) {
	lateRemedy := func(w *world.World, reply world.Reply) string {
		w.Script("order", reply)
		r := w.Start("first")
		w.Publish("order")
		w.Until(6 * time.Minute)
		return story.ShownNotice(r, "late").Remedy.String()
	}

	longWaits := []string{"FORWARD_TIMEOUT=450s", "RETRY_BACKOFF=10m"}
	options := world.Options{Environ: slices.Concat(searchingByMark.Environ, atDefaultTimes, longWaits)}

	world.RunCase(t, "after an unknown outcome", options, func(t *testing.T, w *world.World) {
		remedy := lateRemedy(w, world.Reply{Status: http.StatusInternalServerError})

		must.Contain(t, remedy, "no command shortens")
		must.Omit(t, remedy, "retry-now")
	})

	world.RunCase(t, "after a failure", options, func(t *testing.T, w *world.World) {
		must.Contain(t, lateRemedy(w, world.Reply{Status: http.StatusNotFound}), "rabbitonce retry-now")

		w.Want("exit code", w.Command("retry-now", world.Queue).Code, 0)
		time.Sleep(5 * time.Second)
		w.Want("requests", len(w.Requests()), 2)
	})
}
