package lookup

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/world"
)

// Catches: a rejection that is guessed from its status, and so taken for a deferral.
func TestARejectionKeepsItsAnswerWhileTheSearchFails(t *testing.T) {
	runSearch(t, "409 with the action reject", func(w *world.World, app *searchApp) {
		app.startWithWitness()

		var hasFailed atomic.Bool
		w.HandleGet(func(r world.Request) world.Reply {
			isSearch := strings.Contains(r.Path, "?q=")
			if isSearch && len(w.Requests("a")) == 2 && !hasFailed.Swap(true) {
				return world.Reply{Status: http.StatusServiceUnavailable}
			}
			return app.get(r)
		})

		w.Script("a", world.Reply{Status: http.StatusBadGateway},
			world.Reply{Status: http.StatusConflict, Header: http.Header{"Delivery-Action": {"reject"}}, Body: "sold out"})
		w.Publish("a")
		time.Sleep(time.Hour)

		w.Want("a search has failed", hasFailed.Load(), true)
		w.WantText("the dead letters", w.Command("dead-letters", world.Queue).Stdout, "409", "sold out")
	})
}
