package console

import (
	"testing"

	"rabbitonce/proxy/internal/dev/kit/must"
	"rabbitonce/proxy/internal/dev/kit/world"
)

func TestTheLastPossiblePageOffersNoNewerPage(t *testing.T) {
	if testing.Short() {
		t.Skip("it reads thousands of dead letters: make test FULL=1 runs it")
	}

	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		addDeadLetters(w, "rejected", world.IDs("a", maxPages*pageSize+1)...)

		page := visit(t, w).open(ordersPage + "&page=100")
		must.Omit(t, page.text, ">Newer<")
		page.wants(200, "Older", "search, or open a group")
	})
}

// A download has the address of its queue's list, but nothing to show there.
func TestTheListIsReadAfterASlowDownload(t *testing.T) {
	world.Run(t, world.Options{Latency: slowNetwork}, func(t *testing.T, w *world.World) {
		addDeadLetters(w, "rejected", "a")
		v := visit(t, w)

		v.open("/export?queue=orders").wants(200)
		download := v.tasks.recent[0]

		v.open(ordersPage).wants(200, "1 dead letter is waiting")
		v.open(download.resultURL()).wants(200, "1 dead letter is waiting")
	})
}
