//go:build e2e

package e2e

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"rabbitonce/proxy/internal/dev/kit/fixture"
	"rabbitonce/proxy/internal/dev/kit/must"
	"rabbitonce/proxy/internal/dev/kit/testkit"
)

// A message that is sent back has the queue's name as its key, and the service rejects it again.
func TestNoLossInSendingDeadLettersBackWithoutABinding(t *testing.T) {
	t.Parallel()
	s := newStand(t, fixture.Always(testkit.Action{Status: http.StatusUnprocessableEntity}))
	topology := s.declareShopTopology()
	settings := s.withPolicies()
	settings["DEADLETTER_MODE"] = "reject"
	r := s.start(settings)
	ids := []string{"a", "b", "c"}

	// A message that is sent back while its dead record exists is dead-lettered again, without a request.
	awaitRejections := func(each int) {
		r.WaitMetric(`rabbitonce_dead_letters_total{queue="{queue}",reason="rejected"}`, float64(each*len(ids)))
		s.holdsReady(topology.failed, len(ids))
		for _, id := range ids {
			s.forgotten(id)
			s.Posts(id, each)
		}
	}

	for _, id := range ids {
		s.Must(s.Client.Publish(s.Ctx, topology.event(fixture.Message(id))))
	}
	awaitRejections(1)

	from := " " + s.Queue + " --from " + topology.failed
	remedy := fmt.Sprintf("to the exchange %s with the routing key %q", topology.deadLetterExchange, s.Queue)
	for _, c := range []struct{ command, result string }{
		{"rabbitonce redrive --dry-run", "DEAD AT"},
		{"rabbitonce redrive --id a", "put back to"},
		{"rabbitonce dead-letters retry --id b", "dead letter handled"},
		{"echo {} | rabbitonce dead-letters edit --id c --file -", "dead letter handled"},
	} {
		before, _, _ := strings.Cut(s.paste(settings, c.command+from, c.result), c.result)
		must.Contain(t, before, remedy)
	}
	awaitRejections(2)
	s.paste(settings, "rabbitonce redrive --dry-run --json"+from, `"warning":"`)
	must.Omit(t, s.paste(settings, "rabbitonce redrive --dry-run --delete --id a"+from, "would be deleted"), "warning")

	s.Must(s.Client.Bind(topology.failed, s.Queue, topology.deadLetterExchange))
	s.Service.Behave(nil)
	must.Omit(t, s.paste(settings, "rabbitonce redrive"+from, "put back to "+s.Queue+": 3"), "warning")
	s.Answered(ids...)
}
