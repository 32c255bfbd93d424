//go:build stacks

package browser

import (
	"fmt"
	"testing"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

// The service drops the connection of three orders, and rejects one.
func TestConsoleDecidesAboutUnknownOutcomes(t *testing.T) {
	t.Parallel()
	d := deployForFaults(t, work)
	settings := d.Settings(fixture.Env{
		"FORWARD_TIMEOUT":     "10s", // a retry waits for it
		"FORWARD_BRAKE_AFTER": "0",   // the first four messages all fail
	})
	replica := d.Launch(shared.Binary, settings)

	for n, kind := range []string{"lose", "lose", "lose", "reject"} {
		message := order(fmt.Sprint("order-", 4700+n), kind)
		message.Body = []byte(shopOrder(n))
		d.PublishMessages(message)
	}
	d.WaitDepth(d.Dead, 4)
	d.Service.Behave(fixture.Always(testkit.Action{}))

	proxies := d.NewProxies()
	o := startConsole(t, startChromium(t), settings.With(replica.AdminEnv()).With(proxies.Env))
	o.choose(d.Queue)
	o.seeAt("unknown-groups", desk).wants(t, "4 dead letters are waiting", "The outcome of 3 messages is unknown")
	o.choose("Retry all")
	o.seeAt("unknown-left-out", phone).wants(t, "Retry 1 dead letter?", "Left out: 3 dead letters", "order-4703")
	o.choose("Decide about each")
	o.see("unknown-list", "3 dead letters with an unknown outcome", "nor its database", shopOrder(0), shopOrder(2),
		"the connection closed", " UTC, ")

	o.choose("Mark as done: order-4700")
	o.seeAt("unknown-done", desk).wants(t, "Mark 1 dead letter as done?", shopOrder(0))
	o.choose("Mark 1")
	o.seeAt("unknown-marked", desk).wants(t, "2 dead letters with an unknown outcome", "Marked 1 dead letter as done")

	o.choose("Retry: order-4701")
	o.cutAtAck(proxies.AMQP, d.Queue, testkit.ToClient, "Retry 1")
	page := o.seeAt("lost-confirm", desk)
	page.wants(t, "2 dead letters with an unknown outcome", "order-4701 may have been sent")
	must.Omit(t, page.Text, "Retried 0", "run again", "onnecting again")

	d.Answered("order-4701")
	o.choose("Check the outcome of order-4701")
	o.reloadUntil("has succeeded since")
	o.seeAt("lost-confirm-outcome", desk).wants(t, "1 dead letter with the ID order-4701",
		"Record of order-4701", "The work of 1 dead letter is done")
	o.choose("Retry: order-4701")
	o.seeAt("lost-confirm-again", desk).wants(t, "Retry 1 dead letter?", "An earlier action may have sent 1 message")
	must.Equal(t, "requests", 5, len(d.Service.Journal.Entries()))
}
