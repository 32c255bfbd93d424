//go:build stacks

package browser

import (
	"fmt"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
)

func (o *operator) tick(ids ...string) {
	o.Helper()
	for _, id := range ids {
		o.tabTo("Tick " + id)
		o.press(" ", 0)
	}
}

// wantTicks waits until the boxes of exactly these IDs are ticked.
func (o *operator) wantTicks(ids ...string) {
	o.Helper()
	o.await(fmt.Sprintf(`[...document.querySelectorAll(":checked")].map(box => box.ariaLabel.slice(5)).join() === %q`, strings.Join(ids, ",")))
}

// No replica runs, so the source queue keeps what the console has sent.
func TestConsoleKeepsTicksOnTheirDeadLetters(t *testing.T) {
	t.Parallel()
	d := deployForFaults(t, nil)
	d.Defaults = fixture.RetryPolicy // no replica has used the store, so the default would call all dead letters old
	console := startConsole(t, startChromium(t), d.Settings())

	// begin lists count dead letters, from K-01 on.
	begin := func(t *testing.T, reason string, count int) (o *operator, list string) {
		o = console.in(t)
		o.Must(d.Client.Purge(d.Dead))
		for n := 1; n <= count; n++ {
			deadAt := time.Now().Add(time.Duration(n)*time.Second - time.Hour).Format(time.RFC3339)
			headers := amqp.Table{"x-rabbitonce-reason": reason, "x-rabbitonce-dead-at": deadAt}
			dead := fixture.NewDeadLetter(d.Queue, fmt.Sprintf("K-%02d", n), headers)
			if n == 2 {
				dead.Body = []byte(`{"lines":[` + strings.Repeat(`{"item":"coffee beans","quantity":1,"price":24.90},`, 20) + `{}],"order":"A-4711"}`)
			}
			o.Must(d.Client.PublishTo(o.Ctx, d.Dead, dead))
		}

		list = "/queue?queue=" + d.Queue + "&reason=" + reason
		o.visit(list)
		return o, list
	}
	retryTicked := func(o *operator) {
		o.press("a", 0)
		o.choose("Retry")
	}

	for _, reason := range []string{"unknown-outcome", "rejected"} {
		t.Run("Back after another tab has handled an earlier row: "+reason, func(t *testing.T) {
			o, list := begin(t, reason, 5)
			o.tick("K-02", "K-04")
			retryTicked(o)
			firstTab := o.browser.session

			o.browser.openTab(t)
			o.visit(list)
			o.tick("K-01")
			retryTicked(o)
			o.choose("Retry 1")

			o.browser.switchTo(t, firstTab)
			o.back()
			o.await(`document.querySelector("h1").textContent.startsWith("4 dead letters")`)
			o.wantTicks("K-02", "K-04")
		})

		t.Run("Back twice after an action: "+reason, func(t *testing.T) {
			o, _ := begin(t, reason, 5)
			o.tick("K-01", "K-02")
			retryTicked(o)
			o.choose("Retry 2")

			o.back()
			o.back()
			o.await(`document.querySelector("h1").textContent.startsWith("3 dead letters")`)
			o.wantTicks()
		})
	}

	t.Run("Enter on a box chooses nothing, and one key leads to the buttons", func(t *testing.T) {
		o, _ := begin(t, "unknown-outcome", 3)
		o.holds(`addEventListener("submit", event => { window.chosen = event.submitter.value })`)
		o.tick("K-01")
		o.press("Enter", 0)
		o.tick("K-02")
		o.await(`window.chosen === ""`)

		o.press("a", 0)
		o.await(`document.activeElement.innerText === "Mark as done" && document.activeElement.nextSibling.innerText === "Retry"`)
		o.see("ticked", "3 dead letters with an unknown outcome", "2 ticked")
		must.Contain(t, o.seeAt("ticked", desk).Text, "The key A")
	})

	t.Run("ticks outlast Newer, Older and Cancel", func(t *testing.T) {
		o, _ := begin(t, "rejected", 53)
		o.tabTo("Tick all on this page")
		o.press("Enter", 0)
		o.tick("K-01")
		o.press("a", 0)
		o.choose("Newer")
		o.tick("K-52")
		o.seeAt("ticked-elsewhere", desk).wants(t, "53 dead letters with the reason rejected", "50 ticked, 49 not on this page")

		retryTicked(o)
		asked := o.seeAt("ticked-retry", deskWindow)
		asked.wants(t, "Retry 50 dead letters?", "K-02", "K-50", "K-52")
		must.Omit(t, asked.Text, "K-01", "K-51")
		o.choose("Cancel")
		o.wantTicks("K-52")
		o.choose("Older")
		o.await(`document.getElementById("ticked").textContent === "50 ticked, 1 not on this page"`)

		o.press("a", 0)
		o.choose("Untick all")
		o.wantTicks()
	})

	t.Run("ticks need no script", func(t *testing.T) {
		o, list := begin(t, "rejected", 5)
		o.browser.at(t, plain)
		defer o.browser.at(t, desk)

		o.visit(list)
		o.tick("K-02", "K-04")
		o.press("Enter", 0)
		o.choose("K-04")
		o.Must(d.Process(d.Settings(), shared.Binary.Path, "dead-letters", "retry", d.Queue, "--id", "K-01").Run())
		o.back()
		o.await(`document.querySelector("h1").textContent.startsWith("4 dead letters")`)
		o.wantTicks("K-02", "K-04")

		o.choose("Tick all")
		o.wantTicks("K-02", "K-03", "K-04", "K-05")
	})

	t.Run("a row expands in place", func(t *testing.T) {
		o, _ := begin(t, "unknown-outcome", 3)
		o.tick("K-01")
		must.Omit(t, o.seeAt("cut-row", desk).Text, "A-4711")

		o.tabTo("Whole body: K-02")
		o.press("Enter", 0)
		o.await(`document.body.innerText.includes('"order": "A-4711"')`)
		o.see("expanded-row", "3 dead letters with an unknown outcome", "1 ticked")
	})

	console.browser.quiet(t, console.url)
}
