//go:build e2e

package deadletters

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

// A message that is sent back has the queue's name as its key, and the service rejects it again.
func TestSendingBackWarnsOfAMissingBinding(t *testing.T) {
	t.Parallel()
	d := fixture.NewDeployment(t, fixture.AfterWarmUp(fixture.Always(testkit.Action{Status: http.StatusUnprocessableEntity})))
	topology := d.DeclareShopTopology()
	settings := d.WithPolicies().With(rejecting)
	r := d.Start(settings)
	r.WarmUp()
	ids := []string{"a", "b", "c"}

	// A message that is sent back while its dead record exists is dead-lettered again, without a request.
	awaitRejections := func(each int) {
		r.WaitMetric(`rabbitonce_dead_letters_total{queue="{queue}",reason="rejected"}`, float64(each*len(ids)))
		d.WaitDepth(topology.Failed, len(ids))
		for _, id := range ids {
			d.WaitForgotten(id)
			d.Posts(id, each)
		}
	}

	for _, id := range ids {
		d.Must(d.Client.Publish(d.Ctx, topology.Event(fixture.Message(id))))
	}
	awaitRejections(1)

	from := " " + d.Queue + " --from " + topology.Failed
	remedy := fmt.Sprintf("to the exchange %s with the routing key %q", topology.DeadLetterExchange, d.Queue)
	for _, c := range []struct{ command, result string }{
		{"rabbitonce redrive --dry-run", "DEAD AT"},
		{"rabbitonce redrive --id a", "put back to"},
		{"rabbitonce dead-letters retry --id b", "dead letter handled"},
		{"echo {} | rabbitonce dead-letters edit --id c --file -", "dead letter handled"},
	} {
		before, _, _ := strings.Cut(d.Paste(settings, c.command+from, c.result), c.result)
		must.Contain(t, before, remedy)
	}
	awaitRejections(2)
	d.Paste(settings, "rabbitonce redrive --dry-run --json"+from, `"warning":"`)
	must.Omit(t, d.Paste(settings, "rabbitonce redrive --dry-run --delete --id a"+from, "would be deleted"), "warning")

	d.Must(d.Client.Bind(topology.Failed, d.Queue, topology.DeadLetterExchange))
	d.Service.Behave(nil)
	must.Omit(t, d.Paste(settings, "rabbitonce redrive"+from, "put back to "+d.Queue+": 3"), "warning")
	d.Answered(ids...)
}
