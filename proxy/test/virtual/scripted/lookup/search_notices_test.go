package lookup

import (
	"testing"
	"time"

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
