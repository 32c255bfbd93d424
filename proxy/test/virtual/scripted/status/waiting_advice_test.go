package status

import (
	"net/http"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/world"
)

func TestAWaitingDuplicateKeepsTheListedFailure(t *testing.T) {
	world.Run(t, world.Options{Environ: []string{"RETRY_BACKOFF=10m", world.Fails500}}, func(t *testing.T, w *world.World) {
		w.Script("order", world.Reply{Status: http.StatusInternalServerError, Body: "the ledger is closed"})
		w.Start("first")
		w.Publish("order")
		time.Sleep(time.Minute)
		w.Publish("order")
		time.Sleep(time.Minute)

		w.Want("requests", len(w.Requests()), 1)
		must.Contain(t, w.Command("inspect", world.Queue).Stdout, "fail (status 500)", "the ledger is closed")
	})
}
