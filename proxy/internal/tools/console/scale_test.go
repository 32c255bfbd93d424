//go:build long

package console

import (
	"testing"

	"rabbitonce/proxy/internal/dev/kit/must"
	"rabbitonce/proxy/internal/dev/kit/world"
)

func TestTheLastPossiblePageOffersNoNewerPage(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		addDeadLetters(w, "rejected", world.IDs("a", maxPages*pageSize+1)...)

		page := visit(t, w).open(ordersPage + "&page=100")
		must.Omit(t, page.text, ">Newer<")
		page.wants(200, "Older", "search, or open a group")
	})
}
