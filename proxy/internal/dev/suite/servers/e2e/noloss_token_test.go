//go:build e2e

package e2e

import (
	"flag"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/internal/dev/kit/fixture"
	"rabbitonce/proxy/internal/dev/kit/must"
	"rabbitonce/proxy/internal/dev/kit/testkit"
)

const tokenLifetime = 6 * time.Second

var tokenLifetimes = flag.Int("token.lifetimes", 6, "how many tokens expire while an ordered queue waits")

func TestNoLossWithTokens(t *testing.T) {
	t.Parallel()
	broker := startTokenBroker(t)

	for name, test := range map[string]func(*stand){
		"renewed":  testRenewedTokens,
		"unusable": testUnusableTokens,
		"expired":  testExpiredToken,
		"stale":    testStaleToken,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(newStandOn(t, broker, shared.Redis, nil))
		})
	}
}

// Without renewal, each expiry would return the waiting messages, and the delivery limit would drop them.
func testRenewedTokens(s *stand) {
	s.redeclare(s.Queue, s.Client.DeclareQuorum, amqp.Table{"x-single-active-consumer": true, "x-delivery-limit": 4})
	s.Service.Behave(fixture.Always(testkit.Action{Status: http.StatusTooManyRequests}))
	file := s.newPasswordFile(signToken("shop", tokenLifetime))
	file.keepFresh(tokenLifetime)
	p := s.startSender(file.settings(), env{"ORDERING": "queue", "RETRY_BACKOFF": "1s"})

	orders := fixture.IDs("order", *tokenLifetimes)
	for _, id := range orders {
		p.repeatUntilRouted(id)
		s.Outage(tokenLifetime)
	}
	s.Service.Behave(fixture.ForPrefix("bad", testkit.Action{Status: http.StatusUnprocessableEntity}))
	s.Publish("bad")

	s.DeadLetter("bad", "rejected")
	var done []string
	for _, entry := range s.Service.Journal.Entries() {
		if entry.Status == http.StatusOK {
			done = append(done, entry.Key)
		}
	}
	must.Equal(s, "the orders", orders, done)
	p.keepsSecret("eyJ")
}

func testUnusableTokens(s *stand) {
	file := s.newPasswordFile(signToken("shop", time.Hour))
	r := s.start(file.settings())
	r.WaitConsuming()

	valid := signToken("shop", 2*time.Hour)
	cutOff := valid[:len(valid)-10]
	for i, password := range []string{cutOff, "", signToken("shop", -time.Hour), signToken("other", time.Hour), valid} {
		file.write(password)
		s.Outage(2 * time.Second)

		id := fmt.Sprint("order-", i)
		s.Publish(id)
		s.Answered(id)
	}

	r.undisturbed(s.Queue)
}

// RabbitMQ 3.10 accepts an expired token as an update, and then refuses every operation.
func testStaleToken(s *stand) {
	file := s.newPasswordFile(signToken("shop", time.Hour))
	p := s.startSender(file.settings())
	p.WaitConsuming()
	p.repeatUntilRouted("before")

	file.write(signToken("shop", -time.Hour))
	p.WaitLog("the new token has failed its test: a connection to the broker keeps the old one")

	p.repeatUntilRouted("after")
	s.Answered("after")
}

func testExpiredToken(s *stand) {
	s.Service.Behave(fixture.ForPrefix("bad", testkit.Action{Status: http.StatusUnprocessableEntity}))
	file := s.newPasswordFile(signToken("shop", tokenLifetime))
	stopRenewing := file.keepFresh(tokenLifetime)
	p := s.startSender(file.settings(), env{"PUBLISH_TIMEOUT": "5s"})
	p.WaitConsuming()

	stopRenewing()
	s.Outage(tokenLifetime + 2*time.Second)
	s.Publish("bad")
	s.Until("publishing reports an outage", func() (bool, error) {
		answer := p.send("bound", "order", "{}")
		if strings.HasPrefix(answer, "403") {
			s.Fatalf("an expired token was answered %s", answer)
		}
		return answer == wasAway, fmt.Errorf("answer %s", answer)
	})
	p.shows("/status", "the token has expired")

	file.write(signToken("shop", time.Hour))

	p.repeatUntilRouted("order")
	s.Answered("order")
	s.DeadLetter("bad", "rejected")
	must.Omit(s, p.Logs.Text(), "set_permissions", `"why":"permission"`)
}
