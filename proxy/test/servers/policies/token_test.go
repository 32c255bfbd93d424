//go:build e2e

package policies

import (
	"flag"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

const tokenLifetime = 6 * time.Second

var tokenLifetimes = flag.Int("token.lifetimes", 6, "how many tokens expire while an ordered queue waits")

func TestTokensAreRenewed(t *testing.T) {
	t.Parallel()
	broker := startTokenBroker(t)

	for name, test := range map[string]func(*fixture.Deployment){
		"renewed":    testRenewedTokens,
		"unusable":   testUnusableTokens,
		"expired":    testExpiredToken,
		"stale":      testStaleToken,
		"scopes":     testAdvisedScopes,
		"narrowed":   testNarrowedToken,
		"long":       testLongTokens,
		"at a limit": testTokenAtALimit,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(fixture.NewDeploymentOn(t, broker, fixture.Shared.Redis, nil))
		})
	}
}

// Without renewal, each expiry would return the waiting messages, and the delivery limit would drop them.
func testRenewedTokens(d *fixture.Deployment) {
	d.Redeclare(d.Queue, d.Client.DeclareQuorum, amqp.Table{"x-single-active-consumer": true, "x-delivery-limit": 4})
	d.Service.Behave(fixture.Always(testkit.Action{Status: http.StatusTooManyRequests}))
	file := newPasswordFile(d, signToken("shop", tokenLifetime))
	file.keepFresh(tokenLifetime)
	p := d.StartSender(file.settings(), ordered, fixture.Env{"RETRY_BACKOFF": "1s"})

	orders := fixture.IDs("order", *tokenLifetimes)
	for _, id := range orders {
		p.RepeatUntilRouted(id)
		d.Outage(tokenLifetime)
	}
	d.Service.Behave(fixture.ForPrefix("bad", testkit.Action{Status: http.StatusUnprocessableEntity}))
	d.Publish("bad")

	d.DeadLetter("bad", "rejected")
	var done []string
	for _, entry := range d.Service.Journal.Entries() {
		if entry.Status == http.StatusOK {
			done = append(done, entry.Key)
		}
	}
	must.Equal(d, "the orders", orders, done)
	p.WantHidden("eyJ")
}

func testUnusableTokens(d *fixture.Deployment) {
	file := newPasswordFile(d, signToken("shop", time.Hour))
	r := d.Start(file.settings())
	r.WaitConsuming()

	valid := signToken("shop", 2*time.Hour)
	cutOff := valid[:len(valid)-10]
	for i, password := range []string{cutOff, "", signToken("shop", -time.Hour), signToken("other", time.Hour), valid} {
		file.write(password)
		d.Outage(2 * time.Second)

		id := fmt.Sprint("order-", i)
		d.Publish(id)
		d.Answered(id)
	}

	r.WantUndisturbed(d.Queue)
}

// RabbitMQ 3.10 accepts an expired token as an update, and then refuses every operation.
func testStaleToken(d *fixture.Deployment) {
	file := newPasswordFile(d, signToken("shop", time.Hour))
	p := d.StartSender(file.settings())
	p.WaitConsuming()
	p.RepeatUntilRouted("before")

	file.write(signToken("shop", -time.Hour))
	p.WaitLog("the new token has failed its test: a connection to the broker keeps the old one")

	p.RepeatUntilRouted("after")
	d.Answered("after")
}

func testExpiredToken(d *fixture.Deployment) {
	d.Service.Behave(fixture.ForPrefix("bad", testkit.Action{Status: http.StatusUnprocessableEntity}))
	file := newPasswordFile(d, signToken("shop", tokenLifetime))
	stopRenewing := file.keepFresh(tokenLifetime)
	p := d.StartSender(file.settings(), fixture.Env{"PUBLISH_TIMEOUT": "5s"})
	p.WaitConsuming()

	stopRenewing()
	d.Outage(tokenLifetime + 2*time.Second)
	d.Publish("bad")
	d.Until("publishing reports an outage", func() (bool, error) {
		answer := p.Send("bound", "order", "{}")
		if strings.HasPrefix(answer, "403") {
			d.Fatalf("an expired token was answered %s", answer)
		}
		return answer == fixture.WasAway, fmt.Errorf("answer %s", answer)
	})
	p.WaitPage("/status", "the token has expired")

	file.write(signToken("shop", time.Hour))

	p.RepeatUntilRouted("order")
	d.Answered("order")
	d.DeadLetter("bad", "rejected")
	must.Omit(d, p.Logs.Text(), "set_permissions", `"why":"permission"`)
}

// The scopes that check prints are all that the process needs.
func testAdvisedScopes(d *fixture.Deployment) {
	d.Service.Behave(fixture.ForPrefix("bad", testkit.Action{Status: http.StatusUnprocessableEntity}))
	events := d.Queue + "/events"
	d.Must(d.Client.DeclareExchange(events, amqp.ExchangeTopic))
	file := newPasswordFile(d, signTokenWith("shop", time.Hour, "rabbitmq.read:elsewhere/*"))
	settings := file.settings().With(fixture.Env{"PUBLISH_TO": url.PathEscape(events) + "/order.paid"})
	settings["RABBITMQ_BIND"] = url.PathEscape(events) + "/orders.*"

	output := d.WantCheck(settings, 1, nil)
	must.Omit(d, output, "set_permissions")

	file.write(signTokenWith("shop", time.Hour, fixture.Submatch(d.T, output, `permissions .* these scopes: (.*)`)))
	d.WantCheck(settings, 0, nil)

	d.Start(settings, fixture.Env{"PUBLISH_TO": ""})
	awaitBinding(d, events, "scopes")
	d.Publish("bad")
	d.DeadLetter("bad", "rejected")
}

// RabbitMQ 4.3 cancels a consumer whose new token may not read the queue. Earlier versions let it go on.
func testNarrowedToken(d *fixture.Deployment) {
	file := newPasswordFile(d, signToken("shop", time.Hour))
	r := d.Start(file.settings())
	r.WaitConsuming()

	if fixture.BrokerVersion(d.T) >= 403 {
		file.write(signTokenWith("shop", time.Hour, "rabbitmq.write:*/*/*"))
	} else {
		d.Must(d.Client.Delete(d.Queue))
	}

	d.Until("the log names the scope", func() (bool, error) {
		return strings.Contains(r.Logs.Text(), "a renewed token lacks the read scope"), nil
	})
}

func testLongTokens(d *fixture.Deployment) {
	// As a Basic password, this token exceeds the longest header of RabbitMQ 3.10.
	file := newPasswordFile(d, paddedToken(3500))
	settings := file.settings().With(d.WithPolicies())
	d.WantCheck(settings, 0, [][]string{{"ok", "policies", "read from the management API"}})

	file.write(paddedToken(9000))
	d.WantCheck(settings, 1, [][]string{{"FAIL", "broker", "may exceed the first frame", "initial_frame_max"}})
}

// RabbitMQ 4.3 closes a connection that is given another user's token.
func testTokenAtALimit(d *fixture.Deployment) {
	vhost := d.Queue
	d.AddVhost(vhost)
	d.Grant("guest", vhost, fixture.AllPermissions)
	d.Client = d.Dial(d.Broker.URL + vhost)
	d.Declare(d.Queue)

	file := newPasswordFile(d, signToken("shop", time.Hour))
	settings := file.settings()
	settings["RABBITMQ_URL"] += vhost
	r := d.Start(settings)
	r.WaitConsuming()

	d.Manage(http.MethodPut, "vhost-limits/"+vhost+"/max-connections", fixture.Object{"value": 1}, nil)
	file.write(signToken("other", time.Hour))
	d.Until("the token waits", func() (bool, error) {
		return strings.Contains(r.Logs.Text(), "the new token cannot be tested now"), nil
	})

	d.Publish("order")
	d.Answered("order")
	r.WantUndisturbed(d.Queue)
}
