//go:build stacks

package browser

import (
	"bytes"
	"fmt"
	"maps"
	"os"
	"strings"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

// Those of docs/3-run/dead-letters.md.
var (
	consoleDay   = look{name: "docs-light", width: 1000, height: 690, window: true}
	consoleNight = look{name: "docs-dark", width: 1000, height: 690, window: true, dark: true}
)

const hostile = "<script>window.ran=1</script><img src=//shop.invalid/x onerror=\"window.ran=1\"></textarea></pre>\x1b[2J\u202e"

// shopOrder is the body of order n. Of 40, 24 have an unknown customer, 10 a currency and 6 a quantity that the shop refuses.
func shopOrder(n int) string {
	customer, currency, quantity, item := 100+n, "EUR", 1, "coffee beans"
	switch {
	case n%4 == 1:
		currency = "XEU"
	case n%4 == 3 && n < 24:
		quantity = 0
	default:
		customer += 9000
	}
	if n == 7 {
		item = "teapot"
	}
	return fmt.Sprintf(`{"order":%d,"customer":%d,"item":%q,"quantity":%d,"price":{"amount":24.90,"currency":%q}}`, 4700+n, customer, item, quantity, currency)
}

// shop is a service that knows the customers above 9000 only if it has imported them.
func shop(imported bool) testkit.Behaviour {
	return func(r testkit.Received) testkit.Action {
		_, customer, _ := strings.Cut(string(r.Body), `"customer":`)
		refuse := func(status int, text string) testkit.Action {
			return testkit.Action{Status: status, Body: []byte(text)}
		}
		switch {
		case bytes.Contains(r.Body, []byte("<script>")):
			return refuse(400, "no: "+hostile)
		case bytes.Contains(r.Body, []byte("XEU")):
			return refuse(400, `{"error":"the currency XEU is not supported"}`)
		case bytes.Contains(r.Body, []byte(`"quantity":0`)):
			return refuse(422, `{"error":"the quantity must be positive"}`)
		case strings.HasPrefix(customer, "9") && !imported:
			return refuse(422, `{"error":"customer `+customer[:4]+` does not exist"}`)
		}
		return testkit.Action{}
	}
}

func TestConsole(t *testing.T) {
	t.Parallel()
	f := fixture.New(t)
	client, service, queues := f.Dial(shared.Broker.URL), f.StartService(shop(false)), []string{"shop.orders", "shop.mails"}
	service.KeepBodies()
	for _, queue := range queues {
		f.Must(client.DeclareQuorum(queue, nil))
	}
	env := map[string]string{
		"RABBITMQ_URL": shared.Broker.URL, "REDIS_URL": shared.Redis.URL, "QUEUES": strings.Join(queues, ","), "FORWARD_URL": service.URL + "/work",
		"DEDUP_PREFIX": t.Name(), "ADMIN_ADDR": "", "FORWARD_BRAKE_AFTER": "0",
	}
	replica := f.StartReplica(shared.Binary, maps.Clone(env))
	for n := range 40 {
		f.Must(client.PublishTo(f.Ctx, "shop.orders", amqp.Publishing{
			MessageId: fmt.Sprint("order-", 4700+n), ContentType: "application/json", Type: "OrderPlaced", Body: []byte(shopOrder(n)),
			Headers: amqp.Table{"tenant": "eu-central"},
		}))
	}
	statusPageSays := func(text string) {
		f.Must(replica.WaitFor(f.Ctx, "/", func(_ int, body []byte) bool { return bytes.Contains(body, []byte(text)) }))
	}
	statusPageSays("40 in shop.orders.dead")
	o := startConsole(t, startChromium(t), env)

	t.Run("40 letters of three causes", func(t *testing.T) {
		o := o.in(t)
		mendOrders(o, service)
		want := map[string]string{"order-4707": strings.Replace(shopOrder(7), `"quantity":0`, `"quantity":2`, 1)}
		for n := range 40 {
			if strings.Contains(shopOrder(n), `"customer":9`) {
				want[fmt.Sprint("order-", 4700+n)] = shopOrder(n)
			}
		}
		o.Must(service.Journal.WaitAnswered(o.Ctx, 25))
		statusPageSays("<h1>All 2 queues are consumed")
		got := map[string]string{}
		for _, e := range service.Journal.Entries()[40:] {
			got[e.Key] += string(e.Body)
		}
		must.Equal(t, "what the service got", want, got)
		o.search("order-4707")
		o.see("record", "No dead letter contains “order-4707”", "Record of order-4707", "done, HTTP status 200")
	})

	t.Run("a stranger's text stays text", func(t *testing.T) {
		o := o.in(t)
		o.Must(client.PublishTo(o.Ctx, "shop.mails", amqp.Publishing{
			MessageId: hostile, Type: hostile, ContentType: "text/html", Headers: amqp.Table{hostile: hostile}, Body: []byte(hostile),
		}))
		statusPageSays("1 in shop.mails.dead")
		mendHostileLetter(o)
	})
	o.browser.quiet(t, o.url)
	o.Must(o.program.Stop(o.Ctx))
	terminal, err := os.ReadFile(o.log)
	o.Must(err)
	must.Equal(t, "logged changes", 41, strings.Count(string(terminal), "dead letter handled"))
	must.Omit(t, string(terminal), "\x1b", "\u202e")
}

// in returns the operator for a subtest.
func (o operator) in(t *testing.T) *operator {
	o.Test = fixture.New(t)
	return &o
}

// mendOrders corrects one order, retries those of one cause and discards the rest.
func mendOrders(o *operator, service *testkit.Service) {
	o.see("queues", "40 dead letters are waiting", "shop.mails", "none")
	o.await(`location.search === "" && document.cookie === ""`)
	o.choose("shop.orders")
	o.seeAt("groups", consoleDay)
	o.seeAt("groups", consoleNight)
	o.see("groups", "40 dead letters are waiting", "3 causes", "24\ncustomer * does not exist", "10\nthe currency XEU", "6\nthe quantity")

	o.search("teapot")
	o.see("search", "1 dead letter with “teapot”")
	o.choose("order-4707")
	o.see("letter", "order-4707", `"item": "teapot"`, "must be positive", "eu-central")
	o.tabTo("Correct and retry")
	o.press("Enter", 0)
	o.replace(`"quantity": 0`, `"quantity": two`)
	o.leave(func() { o.press("Enter", 2) })
	o.see("editor", "order-4707", "the body was JSON")
	o.tabTo("Corrected body")
	o.replace("two", "2")
	o.choose("Send")
	o.seeAt("sent", desk).wants(o.T, "39 dead letters are waiting", "Sent order-4707")

	service.Behave(shop(true))
	o.choose("Retry: customer")
	o.see("retry", "Retry 24 dead letters?")
	o.choose("Retry 24")
	o.seeAt("retried", desk).wants(o.T, "15 dead letters are waiting", "Retried 24 dead letters", "2 causes")

	o.choose("Discard all")
	o.see("discard", "Discard 15 dead letters?")
	o.await(`document.querySelector(".confirm").disabled`)
	must.Equal(o.T, "lines of the export", 15, bytes.Count(o.download("Download the export", "*.jsonl"), []byte("\n")))
	o.await(`!document.querySelector(".confirm").disabled`)
	o.choose("Discard 15")
	o.see("empty", "No dead letters are waiting", "Discarded 15 dead letters")
}

func mendHostileLetter(o *operator) {
	const shown = `<script>window.ran=1</script><img src=//shop.invalid/x onerror="window.ran=1"></textarea></pre>\u001b[2J\u202e`
	isText := func(state string) {
		o.Helper()
		o.seeAt(state, phone)
		page := o.seeAt(state, desk)
		must.Contain(o.T, page.Text, "<script>window.")
		must.Omit(o.T, page.Text, "\x1b", "\u202e")
		o.await(`!window.ran && document.scripts.length === 1 && document.images.length === 1`)
	}
	o.choose("rabbitonce")
	o.search("<script>window.ran")
	isText("hostile-search")
	o.choose(`"<script>`)
	isText("hostile-letter")
	o.await(fmt.Sprintf(`document.querySelector(".body pre").textContent === %q`, shown))
	must.Equal(o.T, "the downloaded body", hostile, string(o.download("Download", "*.body")))
	o.choose("shop.mails")
	o.tabTo("Tick")
	o.press(" ", 0)
	isText("hostile-list")
	o.press("a", 0)
	o.choose("Discard")
	isText("hostile-discard")
	o.tabTo("Discard without an export")
	o.press(" ", 0)
	o.choose("Discard 1")
}
