package console_test

import (
	"net/http"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/world"
)

func TestNoPageIsGreenWhileRetriedMessagesStillWait(t *testing.T) {
	const green = `<div class="top"><span class="mark ok"`

	options := world.Options{Environ: []string{"FORWARD_STATUS_FAIL=500", "RETRY_BACKOFF=10m"}}

	world.Run(t, options, func(t *testing.T, w *world.World) {
		ids := world.IDs("a", 8)
		for _, id := range ids[:7] {
			w.Script(id, world.Reply{Status: http.StatusInternalServerError}, world.Reply{})
		}
		w.Script(ids[7], world.Reply{Status: http.StatusInternalServerError}, world.Reply{Status: http.StatusUnprocessableEntity})
		w.Start("replica")
		addDeadLetters(w, "attempts-exhausted", ids...)
		v := visit(t, w)

		retried := v.settle(v.post("/act", "plan", v.open(v.open(ordersPage).link("Retry all")).field("plan")))
		time.Sleep(time.Minute)
		outcome := retried.link("Check the outcome")
		must.Omit(t, retried.text, green)
		must.Omit(t, v.open(outcome).wants(200, "0 of 8 retried messages succeeded, 8 still waiting", ids[0]).text, green)
		must.Omit(t, v.open("/").wants(200, "Still waiting for a retry").text, green)

		time.Sleep(time.Hour)
		must.Omit(t, v.open(outcome).wants(200, "7 of 8 retried messages succeeded<", "Dead letters: 1").text, green)

		v.settle(v.post("/act", "plan", v.open(v.open(ordersPage).link("Discard all")).field("plan"), "unsaved", "1"))
		v.open("/").wants(200, green)
	})
}
