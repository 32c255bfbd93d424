package e2e

import (
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/internal/kit/testkit"
)

// Catches: a hand-over at each pause, because our own declaration says that there is no limit, to a standby that does not exist.
func TestNoLossOfOrderedMessagesInPauses(t *testing.T) {
	t.Parallel()
	s := newStand(t, deferAll)
	s.must(s.client.Delete(s.queue))
	s.underPolicy("$", object{"delivery-limit": 5})
	r := s.start(orderly("queue"), env{"RABBITMQ_DECLARE": "true", "FORWARD_UNKNOWN_MAX": "9"})
	r.waitConsuming()
	orders := ids("order", 3)
	s.publish(orders...)
	s.begun(orders[0], 1)
	for range 6 {
		r.pauseAndWait()
		s.outage(1500 * time.Millisecond)
		r.resume()
	}
	s.service.Behave(acceptAll)
	s.answered(orders...)
	s.inOrder(orders)
	r.hasMetrics(map[string]float64{`rabbitonce_deliveries_total{outcome="returned",queue="{queue}"}`: 0})
}

// Catches: begun work whose copy returns to a queue without a consumer, and expires there.
func TestNoLossOfBegunWorkUnderTheQueuesTTL(t *testing.T) {
	t.Parallel()
	for name, end := range map[string]func(*replica){"argument, paused": (*replica).pauseAndWait, "policy, stopped": (*replica).term} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newStand(t, func(testkit.Received) testkit.Action { return testkit.Action{Status: http.StatusInternalServerError} })
			settings := env{"RETRY_BACKOFF": "4s", "RETRY_HOLD": "4s", "RETRY_MAX_ATTEMPTS": "99"}
			var r *replica
			if strings.HasPrefix(name, "policy") {
				s.underPolicy("$", object{"message-ttl": 2000})
				r = s.start(settings, s.withPolicies())
				r.namesDanger(settings, "warn", s.queue, "message-ttl")
			} else {
				s.redeclare(s.queue, s.client.DeclareSource, amqp.Table{"x-message-ttl": 2000})
				r = s.start(settings)
				r.warnsOf("none", "no dead-letter exchange keeps it")
			}
			s.outlive(r, "")
			end(r)
			s.letter("a", "max-age")
		})
	}
}

// Catches: a retry sent through a wait queue that its policy deletes.
func TestNoLossInAWaitQueueThatExpires(t *testing.T) {
	t.Parallel()
	s := newStand(t, func(r testkit.Received) testkit.Action {
		return testkit.Action{Status: map[int]int{1: http.StatusInternalServerError}[r.Number]}
	})
	s.underPolicy(`\.wait`, object{"expires": 3000})
	settings := env{"RETRY_BACKOFF": "8s", "RETRY_HOLD": "1s"}
	r := s.start(settings, s.withPolicies())
	r.namesDanger(settings, "refuse", s.queue+".wait.8s", "expires")
	s.publish("a")
	s.answered("a")
	r.hasMetrics(map[string]float64{`rabbitonce_deliveries_total{outcome="parked",queue="{queue}"}`: 0})
}

// Catches: a dead letter that pushes an older one out of its queue.
func TestNoLossInAFullDeadLetterQueue(t *testing.T) {
	t.Parallel()
	s := newStand(t, func(testkit.Received) testkit.Action { return testkit.Action{Status: http.StatusBadRequest} })
	s.underPolicy(`\.dead`, object{"max-length": 2})
	r := s.start(s.withPolicies())
	r.namesDanger(nil, "warn", s.dead, "max-length")
	s.publish(ids("order", 4)...)
	r.waitMissing("seems full")
	seen := map[string]bool{}
	s.eventually("each message has been a dead letter", func() (bool, error) {
		letters, err := s.client.Drain(s.dead)
		for _, l := range letters {
			seen[l.MessageId] = true
		}
		return len(seen) == 4, err
	})
}

// Catches: a message rejected into an exchange that has no queue.
func TestNoLossByARejectWithoutARoute(t *testing.T) {
	t.Parallel()
	s := newStand(t, func(r testkit.Received) testkit.Action {
		return testkit.Action{Status: map[string]int{"bad": http.StatusBadRequest}[r.Key]}
	})
	s.must(s.client.DeclareExchange(s.queue, "fanout"))
	s.underPolicy("$", object{"dead-letter-exchange": s.queue})
	settings := env{"DEADLETTER_MODE": "reject"}
	r := s.start(settings, s.withPolicies())
	r.namesDanger(settings, "refuse", s.queue, "dead-letter-exchange")
	s.publish("bad", "good")
	s.answered("good")
	r.waitMissing("leads to no queue")
	r.term()
	s.must(s.client.Bind(s.dead, "", s.queue))
	s.underPolicy(`(\.dead)?$`, object{"dead-letter-exchange": s.queue, "max-length": 9})
	s.start(settings, s.withPolicies()).namesDanger(settings, "warn", s.dead, "max-length")
	if letters := s.letters(1); len(letters) != 1 || letters[0].MessageId != "bad" {
		t.Errorf("dead letters: %v", letters)
	}
	s.posts("bad", 1)
}

// Catches: a start that depends on the management API, and a user who needs more than the tag.
func TestNoLossWhateverTheManagementAPISays(t *testing.T) {
	t.Parallel()
	s := newStand(t, nil)
	s.underPolicy("$", object{"message-ttl": 3_600_000})
	s.manage(http.MethodPut, "users/"+s.queue, object{"password": sessionPassword, "tags": "management"}, nil)
	s.manage(http.MethodPut, "permissions/%2F/"+s.queue, object{"configure": "^$", "write": "^$", "read": "^$"}, nil)
	loggingIn := func(password string) env {
		return env{"RABBITMQ_MANAGEMENT_URL": strings.Replace(s.broker.ManagementURL, "//", "//"+url.UserPassword(s.queue, password).String()+"@", 1)}
	}
	refused := s.start(loggingIn("wrong-" + sessionPassword))
	s.publish("a")
	s.answered("a")
	refused.waitWarning("policies cannot be read")
	refused.wants(s.redriveEnv(loggingIn("wrong-"+sessionPassword)), 0, "the tag management", "check", "--timeout", "1m")
	refused.keepsSecret(sessionPassword, url.QueryEscape(sessionPassword))

	least := s.start(loggingIn(sessionPassword))
	least.namesDanger(loggingIn(sessionPassword), "warn", s.queue, "message-ttl")
	least.keepsSecret(sessionPassword)
}
