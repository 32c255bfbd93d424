//go:build e2e

package e2e

import (
	"bytes"
	"net/http"
	"net/url"
	"regexp"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/internal/dev/kit/fixture"
	"rabbitonce/proxy/internal/dev/kit/must"
	"rabbitonce/proxy/internal/dev/kit/testkit"
)

const publishedKey = "order.created"

// rejectingAfterAWait rejects a failing message once it has passed a wait queue.
var rejectingAfterAWait = env{"DEADLETTER_MODE": "reject", "RETRY_HOLD": "200ms", "RETRY_BACKOFF": "1s", "RETRY_MAX_ATTEMPTS": "2"}

// withKeyedExchanges binds the source queue, and the returned queue behind its dead-letter exchange, by publishedKey.
func (s *stand) withKeyedExchanges(kind string) (failed string) {
	s.Helper()
	failed = s.Queue + ".failed"
	s.redeclare(s.Queue, s.Client.DeclareSource, amqp.Table{"x-dead-letter-exchange": s.Queue + ".dlx"})
	s.Declare(failed)
	for queue, exchange := range map[string]string{s.Queue: s.Queue + ".in", failed: s.Queue + ".dlx"} {
		s.Must(s.Client.DeclareExchange(exchange, kind))
		s.Must(s.Client.Bind(queue, publishedKey, exchange))
	}
	return failed
}

func (s *stand) publishKeyed(m amqp.Publishing) {
	s.Helper()
	s.Must(s.Client.Publish(s.Ctx, testkit.Message{Exchange: s.Queue + ".in", RoutingKey: publishedKey, Publishing: m}))
}

// asLimitedUser logs in as a user who may configure what the pattern matches, and write only to the default exchange.
func (s *stand) asLimitedUser(configure string) env {
	s.Helper()
	s.manage(http.MethodPut, "users/"+s.Queue, object{"password": sessionPassword, "tags": "management"}, nil)
	s.manage(http.MethodPut, "permissions/%2F/"+s.Queue, object{
		"configure": configure,
		"write":     `^amq\.default$`,
		"read":      "^" + regexp.QuoteMeta(s.Queue),
	}, nil)

	address, err := url.Parse(s.Broker.URL)
	s.Must(err)
	address.User = url.UserPassword(s.Queue, sessionPassword)
	return env{"RABBITMQ_URL": address.String()}
}

// Catches: a reject with the queue's name as key, which the exchange drops; a copy that differs from the broker's own dead letter.
func TestNoLossByARejectAfterAWaitQueue(t *testing.T) {
	t.Parallel()
	for kind, readsPolicies := range map[string]bool{"direct": true, "topic": false} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			statuses := map[string]int{"fresh": http.StatusUnprocessableEntity, "waited": http.StatusInternalServerError}
			s := newStand(t, func(r testkit.Received) testkit.Action { return testkit.Action{Status: statuses[r.Key]} })
			failed := s.withKeyedExchanges(kind)
			var api env
			if readsPolicies {
				api = s.withPolicies()
			}
			r := s.start(rejectingAfterAWait, api)

			deathOf := func(id string) amqp.Table {
				m := fixture.Message(id)
				m.Expiration = "3600000"
				s.publishKeyed(m)
				letter := s.rejected(failed, id)
				must.Equal(t, "key and expiration", []string{publishedKey, ""}, []string{letter.RoutingKey, letter.Expiration})

				death := letter.Headers["x-death"].([]any)[0].(amqp.Table)
				delete(death, "time")
				return death
			}
			must.Equal(t, "x-death", deathOf("fresh"), deathOf("waited"))
			r.waitSettled("parked", 1)
			s.Posts("waited", 2)
			s.Settled()
		})
	}
}

// Catches: a redriven message that vanishes when it fails again, or a copy that a further redrive cannot restore.
func TestNoLossByARejectAfterARedrive(t *testing.T) {
	t.Parallel()
	s := newStand(t, fixture.Always(testkit.Action{Status: http.StatusUnprocessableEntity}))
	failed := s.withKeyedExchanges("direct")
	r := s.start(rejecting, s.withPolicies())
	s.publishKeyed(fixture.Message("a"))

	for round := range 2 {
		r.waitSettled("dead_letter", round+1)
		s.holdsReady(failed, 1)
		s.forgotten("a")
		s.putBack(1, "--from", failed)
	}

	r.waitSettled("dead_letter", 3)
	s.rejected(failed, "a")
	must.Equal(t, "the key that the service sees", publishedKey, s.Posts("a", 3)[2].Header.Get("RabbitMQ-Routing-Key"))
}

// Catches: a reject into nothing because the user may not publish the copy.
func TestNoLossWithoutWritePermissionOnTheDeadLetterExchange(t *testing.T) {
	t.Parallel()
	s := newStand(t, fixture.ForPrefix("bad", testkit.Action{Status: http.StatusInternalServerError}))
	failed := s.withKeyedExchanges("direct")
	user := s.asLimitedUser(`\.wait\.`)
	r := s.start(rejectingAfterAWait, s.withPolicies(), user)
	s.publishKeyed(fixture.Message("bad"))
	r.WaitMissing("ACCESS_REFUSED")
	r.WaitMissing(`with the routing key "` + s.Queue + `"`)
	s.Publish("good")
	s.Answered("good")
	r.Terminate()

	s.Must(s.Client.Bind(failed, s.Queue, s.Queue+".dlx"))
	s.start(rejectingAfterAWait, s.withPolicies(), user)
	must.Equal(t, "the dead letter", "bad", s.Take(failed, 1)[0].MessageId)
	s.Posts("bad", 2)
}

// Catches: a self-written x-death that the broker cannot extend, or takes for a cycle.
func TestNoLossOfACopyInTheTeamsRetryLoop(t *testing.T) {
	t.Parallel()
	firstTwo := func(r testkit.Received) bool { return r.Number <= 2 }
	s := newStand(t, fixture.When(firstTwo, testkit.Action{Status: http.StatusInternalServerError}))
	delay := s.withKeyedExchanges("direct")
	s.redeclare(delay, s.Client.DeclareClassic, amqp.Table{"x-message-ttl": 2000, "x-dead-letter-exchange": s.Queue + ".in"})
	s.Must(s.Client.Bind(delay, publishedKey, s.Queue+".dlx"))
	s.start(rejectingAfterAWait, s.withPolicies())

	s.publishKeyed(fixture.Message("a"))
	s.AnsweredBy("a", 3)
}

// Catches: a dead letter above max_message_size that is rejected with a key that its exchange drops.
func TestNoLossOfATooLargeDeadLetterThatHasWaited(t *testing.T) {
	t.Parallel()
	broker := ownBroker(t, testkit.BrokerOptions{Management: true})
	s := newStandOn(t, broker, shared.Redis, nil)
	failed := s.withKeyedExchanges("direct")
	m := fixture.Message("large")
	m.Body = noise("large", mib/2)
	s.passThroughAWaitQueue(m)

	s.largestMessage(mib / 4)
	s.Service.Behave(fixture.Always(testkit.Action{Status: http.StatusBadRequest}))
	r := s.start(s.withPolicies())
	r.WaitMetric(`rabbitonce_set_aside{queue="{queue}"}`, 1)
	r.Terminate()

	s.Must(s.Client.Bind(failed, s.Queue, s.Queue+".dlx"))
	s.start(s.withPolicies())
	if letter := s.Take(failed, 1)[0]; !bytes.Equal(letter.Body, m.Body) {
		t.Errorf("the dead letter has %d bytes", len(letter.Body))
	}
}
