//go:build stacks

package browser

import (
	"fmt"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

// deployForFaults has a classic dead-letter queue. Reading a quorum queue can republish dead letters, and a barrier
// would take that for the action.
func deployForFaults(t *testing.T, behaviour testkit.Behaviour) *fixture.Deployment {
	d := fixture.Deploy(t, shared, behaviour)
	d.Must(d.Client.Delete(d.Dead))
	d.Must(d.Client.DeclareClassic(d.Dead, nil))
	return d
}

// publishTo matches a message for this queue, and none for a queue whose name only begins like it.
func publishTo(queue string) testkit.Match {
	return testkit.BasicPublish(string([]byte{byte(len(queue))}) + queue) // a short string of AMQP
}

// cutAtAck chooses a button that sends one message to queue. It cuts the connection at the broker's confirm (ToClient),
// or at the ack of the dead letter (ToServer).
func (o *operator) cutAtAck(broker *testkit.FaultProxy, queue string, direction testkit.Direction, button string) {
	o.Helper()
	o.tabTo(button)

	atPublish := broker.Barrier(testkit.ToServer, publishTo(queue))
	o.leave(func() {
		o.press("Enter", 0)
		o.Must(atPublish.Wait(o.Ctx)) // earlier confirms belong to the test for an alarm

		atAck := broker.Barrier(direction, testkit.BasicAck())
		atPublish.Release()
		o.Must(atAck.Wait(o.Ctx))
		atAck.Drop()
	})
}

// No replica runs, so the source queue keeps what the console has sent.
func TestConsoleSaysWhatHasHappened(t *testing.T) {
	t.Parallel()
	d := deployForFaults(t, nil)
	d.Defaults = fixture.RetryPolicy // no replica has used the store, so the default would leave all out as old
	proxies := d.NewProxies()
	console := startConsole(t, startChromium(t), d.Settings(proxies.Env))

	begin := func(t *testing.T, ids ...string) *operator {
		o := console.in(t)
		o.Must(d.Client.Purge(d.Queue))
		o.Must(d.Client.Purge(d.Dead))
		for _, id := range ids {
			dead := fixture.NewDeadLetter(d.Queue, id, amqp.Table{"x-rabbitonce-dead-at": time.Now().Format(time.RFC3339)})
			dead.Body = fmt.Appendf(nil, `{"customer":%q,"quantity":"BAD"}`, "Acme "+id)
			o.Must(d.Client.PublishTo(o.Ctx, d.Dead, dead))
		}

		o.visit("/queue?queue=" + d.Queue)
		return o
	}
	correct := func(o *operator, id string) {
		o.choose(id)
		o.tabTo("Correct and retry")
		o.press("Enter", 0)
		o.replace("BAD", "two")
	}

	t.Run("a search shows its matches before a discard", func(t *testing.T) {
		o := begin(t, "K-1", "K-10", "K-11", "K-2")
		o.search("acme k-1")
		o.seeAt("matches", night).wants(t, "3 dead letters with “acme k-1”", `{"customer":"Acme K-10"`)
		o.choose("Discard all")
		o.seeAt("matches-discard", desk).wants(t, "Discard 3 dead letters?",
			"with “acme k-1”", "“Acme K-1” in 1, “Acme K-10” in 1")
	})

	t.Run("the lost confirm of a correction", func(t *testing.T) {
		o := begin(t, "unconfirmed")
		correct(o, "unconfirmed")
		o.cutAtAck(proxies.AMQP, d.Queue, testkit.ToClient, "Send")

		o.seeAt("lost-confirm-edit", desk).wants(t, "unconfirmed", "The correction may have been sent")
		o.await(`document.querySelector("textarea").value.includes("two")`)
		o.choose("Check the outcome")
		o.seeAt("lost-confirm-queued", desk).wants(t, "1 dead letter with the ID unconfirmed", "may have been sent", "can still be in the queue")
		d.WaitDepth(d.Queue, 1)
	})

	t.Run("the lost ack of a retry", func(t *testing.T) {
		o := begin(t, "unacked")
		o.choose("Retry all")
		o.cutAtAck(proxies.AMQP, d.Queue, testkit.ToServer, "Retry 1")

		page := o.seeAt("lost-ack", desk)
		must.Contain(t, page.Text, "Retried 1 dead letter", "may still be listed: unacked")
		must.Omit(t, page.Text, "onnecting again")
		o.reloadUntil("was sent already")
		d.WaitDepth(d.Queue, 1)
	})

	t.Run("the lost ack of a discard", func(t *testing.T) {
		o := begin(t, "ignored")
		o.choose("Discard all")
		o.tabTo("Discard without an export")
		o.press(" ", 0)
		o.tabTo("Discard 1")

		atAck := proxies.AMQP.Barrier(testkit.ToServer, testkit.BasicAck())
		o.leave(func() {
			o.press("Enter", 0)
			o.Must(atAck.Wait(o.Ctx))
			atAck.Drop()
		})

		page := o.seeAt("lost-ack-discard", desk)
		must.Contain(t, page.Text, "ignored may have been discarded")
		must.Omit(t, page.Text, "Discarded 1")
		d.WaitDepth(d.Dead, 1)
	})

	t.Run("a double click on Send", func(t *testing.T) {
		o := begin(t, "clicked")
		correct(o, "clicked")
		o.tabTo("Send")
		click := o.clickOnFocus()

		o.leave(func() {
			o.forward.Stall(testkit.ToClient) // the editor stays on the screen until both clicks are done
			click()
			d.WaitDepth(d.Queue, 1)

			second := o.forward.Barrier(testkit.ToServer, func(testkit.Unit) bool { return true })
			click()
			o.Must(second.Wait(o.Ctx))
			second.Release()
			o.forward.Unstall(testkit.ToClient)
		})

		o.seeAt("double-click", desk).wants(t, "No dead letters are waiting", "Sent clicked")
		d.WaitDepth(d.Queue, 1)
	})

	t.Run("two tabs", func(t *testing.T) {
		o := begin(t, "retried", "corrected")
		o.search("retried")
		o.choose("Retry all")
		o.tabTo("Retry 1")
		firstTab := o.browser.session

		secondTab := o.browser.openTab(t)
		o.visit("/queue?queue=" + d.Queue)
		correct(o, "corrected")
		o.tabTo("Send")

		atPublish := proxies.AMQP.Barrier(testkit.ToServer, publishTo(d.Queue))
		o.browser.switchTo(t, firstTab)
		o.press("Enter", 0)
		o.Must(atPublish.Wait(o.Ctx))

		o.browser.switchTo(t, secondTab)
		o.press("Enter", 0)
		o.await(`document.getElementById("task")`)
		o.seeAt("second-tab", desk).wants(t, "Sending the corrected message", "Another action is running: Retrying 1 dead letter")

		o.leave(atPublish.Release)
		page := o.seeAt("second-tab-result", desk)
		page.wants(t, "No dead letters are waiting", "Sent corrected")
		must.Omit(t, page.Text, "Retried")
		o.choose("Check the outcome")
		o.seeAt("no-outcome", desk).wants(t, "corrected has no outcome yet", "still in the queue")

		o.browser.switchTo(t, firstTab)
		o.await(`!document.getElementById("task") && document.body.innerText.includes("Retried 1 dead letter")`)
		must.Omit(t, o.seeAt("first-tab-result", desk).Text, "Sent corrected")
		d.WaitDepth(d.Queue, 2)
	})
}

func TestConsoleKeepsItsCookieFromOtherPorts(t *testing.T) {
	t.Parallel()
	d := fixture.Deploy(t, shared, nil)
	o := startConsole(t, startChromium(t), d.Settings())

	cookiesFor := func(url string) int {
		var answer struct{ Cookies []struct{ Name string } }
		o.browser.must(t, "Network.getCookies", map[string]any{"urls": []string{url}}, &answer)
		return len(answer.Cookies)
	}
	must.Equal(t, "cookies for the console", 1, cookiesFor(o.url+"/queue"))
	must.Equal(t, "cookies for another port", 0, cookiesFor(d.Service.URL+"/queue"))
}
