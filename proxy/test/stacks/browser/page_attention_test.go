//go:build stacks

package browser

import (
	"fmt"
	"strings"
	"testing"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

var smallPhone = look{name: "small-phone", width: 320, height: 640}

// untilPageSays waits until the page's HTML contains text.
func (s *pageTest) untilPageSays(t *testing.T, text string) {
	t.Helper()
	must.Succeed(t, s.replica.WaitFor(s.ctx, "/", func(_ int, body []byte) bool { return strings.Contains(string(body), text) }))
}

func TestPageCountsSharedDeadLettersThatAClientHolds(t *testing.T) {
	t.Parallel()
	s := newPageTest(t, work, []string{"sa", "sb"}, map[string]string{"DEADLETTER_QUEUE": "shared.dead"})
	s.untilWorking(t, 2)
	s.publish(t, "sa", order("1", "reject"), order("2", "reject"))
	s.untilPageSays(t, "2 in shared.dead")
	must.Contain(t, s.browser.see(t, s.replica.HealthURL, "shared", desk).Text,
		"2 dead letters are waiting in a shared queue", "shared by sa, sb", "2 dead (shared)")

	connection, err := testkit.Connect(shared.Broker.URL)
	must.Succeed(t, err)
	defer connection.Close()
	channel, err := connection.Channel()
	must.Succeed(t, err)
	held, err := channel.Consume("shared.dead", "", false, false, false, false, nil)
	must.Succeed(t, err)
	<-held
	<-held

	s.untilPageSays(t, "a client is reading them")
	page := s.browser.see(t, s.replica.HealthURL, "held", smallPhone)
	page.wants(t, "Dead letters are waiting in a shared queue", "2 in shared.dead")
}

func TestPageWarnsWhenMostRequestsFail(t *testing.T) {
	t.Parallel()
	settings := map[string]string{"FORWARD_BRAKE_AFTER": "0", "FORWARD_STATUS_FAIL": "500", "RETRY_BACKOFF": "10m"}
	s := newPageTest(t, work, []string{"failing"}, settings)
	for i := range 3 {
		s.publish(t, "failing", order(fmt.Sprint(i), "work"))
		for j := range 10 {
			s.publish(t, "failing", order(fmt.Sprint(i, "-", j), "fail"))
		}
	}
	s.until(t, `"retrying": 30`, `"waiting": 0`, `"done": 3`)
	s.untilPageSays(t, "<b>30</b> in wait queues")
	s.untilStoreKeepsUp(t, "failing", 3)

	for _, l := range []look{desk, smallPhone} {
		page := s.browser.see(t, s.replica.HealthURL, "failing", l)
		page.wants(t, "Most requests fail", "30 failed and 3 succeeded", "30 in wait queues")
	}
}

func TestPageSetsCommandsAsCode(t *testing.T) {
	t.Parallel()
	reject := fixture.Always(testkit.Action{Status: 422, Body: []byte(`{"error":"no such customer"}`)})
	s := newPageTest(t, reject, []string{"webshop"}, nil)
	for i := range 8 {
		s.publish(t, "webshop", order(fmt.Sprint(i), "work"))
	}
	s.until(t, `"brake"`)
	must.Omit(t, s.browser.see(t, s.replica.HealthURL, "commands", smallPhone).Text, "CSRF")

	var commands []string
	s.browser.ask(t, `[...document.querySelectorAll(".slowed li > code:only-of-type")].map(e => e.innerText)`, &commands)
	want := []string{"rabbitonce retry-now webshop", "rabbitonce resume webshop --release-brake"}
	must.Equal(t, "commands, one a line", want, commands)

	var lines []int
	s.browser.ask(t, `[...document.querySelectorAll(".slowed code span")].map(option => {
		const range = document.createRange();
		range.selectNodeContents(option);
		return range.getClientRects().length;
	})`, &lines)
	must.Equal(t, "lines of the option", []int{1}, lines)
}

func TestPageKeepsTheFocusAndWarnsDuringASelection(t *testing.T) {
	t.Parallel()
	s := newPageTest(t, work, []string{"selected"}, nil)
	s.untilWorking(t, 1)
	s.browser.see(t, s.replica.HealthURL, "selection", smallPhone)
	o := &operator{Test: fixture.New(t), browser: s.browser}

	for _, control := range []string{"✓", "Reload"} {
		o.tabTo(control)
		o.await(`!!(window.focused = document.activeElement)`)
		o.await(`!focused.isConnected`)
		must.Equal(t, "focus on "+control, true, o.holds(fmt.Sprintf(
			`document.activeElement !== document.body && document.activeElement.innerText.startsWith(%q)`, control)))
	}

	o.await(`(getSelection().selectAllChildren(document.querySelector("h1")), true)`)
	o.await(`document.body.innerText.includes("Not updated since")`)
	must.Succeed(t, s.replica.Kill())
	o.await(`document.body.innerText.includes("does not answer") && document.title.startsWith("No answer")`)
	must.Equal(t, "the selection is kept", true, o.holds(`String(getSelection()) === "The queue is consumed"`))
}
