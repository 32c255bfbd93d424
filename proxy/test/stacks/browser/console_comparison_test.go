//go:build stacks

package browser

import (
	"encoding/json"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

// forgetfulShop never answers the first request for an order, but saves every third order then.
type forgetfulShop struct {
	mu       sync.Mutex
	requests map[string]int
	saved    map[string]int // by the order's number
}

func (s *forgetfulShop) serve(r testkit.Received) testkit.Action {
	var order struct {
		Number   string
		Customer int
	}
	if json.Unmarshal(r.Body, &order) != nil {
		return testkit.Action{Status: 400}
	}

	s.mu.Lock()
	defer s.mu.Unlock()

	s.requests[order.Number]++
	isFirst := s.requests[order.Number] == 1
	if !isFirst || order.Customer%3 == 1 {
		s.saved[order.Number]++
	}
	return testkit.Action{Close: isFirst}
}

// query returns those of the quoted numbers that are saved, as psql prints them.
func (s *forgetfulShop) query(numbers string) string {
	s.mu.Lock()
	defer s.mu.Unlock()

	var rows []string
	for number := range strings.SplitSeq(strings.ReplaceAll(numbers, "'", ""), ",") {
		if s.saved[number] > 0 {
			rows = append(rows, " "+number)
		}
	}
	return fmt.Sprintf(" number\n--------\n%s\n(%d rows)\n", strings.Join(rows, "\n"), len(rows))
}

func TestConsoleSettlesAHundredUnknownOutcomesByTwoQueries(t *testing.T) {
	t.Parallel()
	shop := &forgetfulShop{requests: map[string]int{}, saved: map[string]int{}}
	d := deployForFaults(t, shop.serve)
	d.Service.KeepBodies()
	settings := d.Settings(fixture.Env{
		"FORWARD_TIMEOUT":     "10s", // a comparison waits for it
		"FORWARD_BRAKE_AFTER": "0",   // the first hundred messages all fail
	})
	replica := d.Launch(shared.Binary, settings)

	publish := func(n int) {
		body := fmt.Appendf(nil, `{"number":"K-%d","customer":%d,"price":{"amount":24.90,"currency":"EUR"}}`, n, n)
		d.PublishMessages(amqp.Publishing{MessageId: fmt.Sprintf("%08x", uint32(n)*2654435761), Type: "order.created", Body: body})
	}
	for n := 1; n <= 100; n++ {
		publish(n)
	}
	d.WaitDepth(d.Dead, 100)
	oldEnough := time.Now().Add(11 * time.Second) // a comparison rounds its time down to a second

	o := startConsole(t, startChromium(t), settings.With(replica.AdminEnv()))
	clipboard := []string{"clipboardReadWrite", "clipboardSanitizedWrite"}
	o.browser.must(t, "Browser.grantPermissions", map[string]any{"permissions": clipboard}, nil)
	time.Sleep(time.Until(oldEnough))

	o.choose(d.Queue)
	o.seeAt("compare-start", deskWindow).wants(t, "100 dead letters are waiting")
	o.choose("Compare with your database")
	o.see("compare-fields", "Choose a field", "json:/price/currency", "the message ID")
	o.choose("json:/number")

	query := func() string {
		o.tabTo("Copy: For IN")
		o.press("Enter", 0)
		o.await(`document.activeElement.innerText === "Copied"`)

		var copied string
		o.browser.ask(t, "navigator.clipboard.readText()", &copied)
		return shop.query(copied)
	}
	answer := query()

	publish(103) // is saved, but the query has not seen it
	d.WaitDepth(d.Dead, 101)

	o.tabTo("Paste the values")
	o.write(answer)
	o.see("compare-paste", "Ask your database about 100 values")
	o.choose("Review")
	o.see("compare-review", "Review 34 dead letters", "has their work: 34")

	o.choose("Mark 34")
	o.see("compare-marked", "Ask again for the other 66 values", "Marked 34 dead letters as done", "Latest actions")
	answer = query()
	o.tabTo("Paste the values")
	o.write(answer)
	o.choose("Review")
	o.see("compare-none", "Review 66 dead letters", "is missing: 66", "(0 rows)")

	o.choose("Retry 66")
	o.seeAt("compare-finished", desk).wants(t, "1 dead letter with an unknown outcome", "Retried 66 dead letters")
	must.Equal(t, "buttons and links chosen", 9, o.choices)

	o.choose("Check the outcome")
	o.reloadUntil("66 of 66")
	o.see("outcome", "66 of 66 retried messages succeeded")
	shop.mu.Lock()
	for n := 1; n <= 103; n++ {
		if n <= 100 || n == 103 {
			must.Equal(t, fmt.Sprint("rows of K-", n), 1, shop.saved[fmt.Sprint("K-", n)])
		}
	}
	shop.mu.Unlock()
	d.WaitDepth(d.Dead, 1)

	t.Run("a button undoes Mark as done", func(t *testing.T) {
		o := o.in(t)
		o.visit("/queue?queue=" + d.Queue)
		o.choose("Undo: Marked 34")

		page := o.seeAt("compare-undone", deskWindow)
		page.wants(t, "35 dead letters with an unknown outcome", "Restored 34 dead letters")
		must.Omit(t, page.Text, "succeeded since")
	})

	t.Run("a dead letter from before the store's records can be marked as done", func(t *testing.T) {
		o := o.in(t)
		o.Must(d.Client.Purge(d.Dead))
		deadAt := time.Now().Add(-time.Hour).Format(time.RFC3339)
		headers := amqp.Table{"x-rabbitonce-reason": "unknown-outcome", "x-rabbitonce-dead-at": deadAt}
		o.Must(d.Client.PublishTo(o.Ctx, d.Dead, fixture.NewDeadLetter(d.Queue, "earlier", headers)))

		o.visit("/queue?reason=unknown-outcome&queue=" + d.Queue)
		o.choose("Mark as done: earlier")
		o.choose("Mark 1")
		must.Contain(t, o.seeAt("after-loss", desk).Text, "Marked 1 dead letter as done")
	})
	o.browser.quiet(t, o.url)
}
