//go:build e2e

package e2e

import (
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/internal/dev/kit/fixture"
	"rabbitonce/proxy/internal/dev/kit/testkit"
)

// Catches: a hand-over at each pause, because our own declaration says that there is no limit, to a standby that does not exist.
func TestNoLossOfOrderedMessagesInPauses(t *testing.T) {
	t.Parallel()
	s := newStand(t, fixture.Always(testkit.Action{Status: http.StatusServiceUnavailable}))
	s.Must(s.Client.Delete(s.Queue))
	s.underPolicy("$", object{"delivery-limit": 5})
	r := s.start(orderly("queue"), env{"RABBITMQ_DECLARE": "true"})
	r.WaitConsuming()
	orders := fixture.IDs("order", 3)
	s.Publish(orders...)
	s.Begun(orders[0], 1)
	for range 6 {
		r.pauseAndWait()
		s.Outage(1500 * time.Millisecond)
		r.resume()
	}
	s.Service.Behave(nil)
	s.Answered(orders...)
	s.inOrder(orders)
	r.hasMetrics(map[string]float64{`rabbitonce_deliveries_total{outcome="returned",queue="{queue}"}`: 0})
}

// Catches: begun work whose copy returns to a queue without a consumer, and expires there.
func TestNoLossOfBegunWorkUnderTheQueuesTTL(t *testing.T) {
	t.Parallel()
	for name, end := range map[string]func(*replica){"argument, paused": (*replica).pauseAndWait, "policy, stopped": (*replica).Terminate} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newStand(t, fixture.Always(testkit.Action{Status: http.StatusInternalServerError}))
			settings := env{"RETRY_BACKOFF": "4s", "RETRY_HOLD": "4s", "RETRY_MAX_ATTEMPTS": "99"}
			var r *replica
			if strings.HasPrefix(name, "policy") {
				s.underPolicy("$", object{"message-ttl": 2000})
				r = s.start(settings, s.withPolicies())
				r.namesDanger(settings, "warn", s.Queue, "message-ttl")
			} else {
				s.redeclare(s.Queue, s.Client.DeclareSource, amqp.Table{"x-message-ttl": 2000})
				r = s.start(settings)
				r.warnsOf("none", "no dead-letter exchange keeps it")
			}
			s.outlive(r, "")
			end(r)
			s.DeadLetter("a", "max-age")
		})
	}
}

// Catches: a retry sent through a wait queue that its policy deletes.
func TestNoLossInAWaitQueueThatExpires(t *testing.T) {
	t.Parallel()
	s := newStand(t, fixture.First(testkit.Action{Status: http.StatusInternalServerError}))
	s.underPolicy(`\.wait`, object{"expires": 3000})
	settings := env{"RETRY_BACKOFF": "8s", "RETRY_HOLD": "1s"}
	r := s.start(settings, s.withPolicies())
	r.namesDanger(settings, "refuse", s.Queue+".wait.8s", "expires")
	s.Publish("a")
	s.Answered("a")
	r.hasMetrics(map[string]float64{`rabbitonce_deliveries_total{outcome="parked",queue="{queue}"}`: 0})
}

// Catches: a dead letter that pushes an older one out of its queue.
func TestNoLossInAFullDeadLetterQueue(t *testing.T) {
	t.Parallel()
	s := newStand(t, fixture.Always(testkit.Action{Status: http.StatusBadRequest}))
	s.underPolicy(`\.dead`, object{"max-length": 2})
	r := s.start(s.withPolicies())
	r.namesDanger(nil, "warn", s.Dead, "max-length")
	s.Publish(fixture.IDs("order", 4)...)
	r.WaitMissing("seems full")
	seen := map[string]bool{}
	s.Until("each message has been a dead letter", func() (bool, error) {
		letters, err := s.Client.Drain(s.Dead)
		for _, l := range letters {
			seen[l.MessageId] = true
		}
		return len(seen) == 4, err
	})
}

// Catches: a message rejected into an exchange that has no queue.
func TestNoLossByARejectWithoutARoute(t *testing.T) {
	t.Parallel()
	s := newStand(t, fixture.ForPrefix("bad", testkit.Action{Status: http.StatusBadRequest}))
	s.Must(s.Client.DeclareExchange(s.Queue, "fanout"))
	s.underPolicy("$", object{"dead-letter-exchange": s.Queue})
	settings := env{"DEADLETTER_MODE": "reject"}
	r := s.start(settings, s.withPolicies())
	r.namesDanger(settings, "refuse", s.Queue, "dead-letter-exchange")
	s.Publish("bad", "good")
	s.Answered("good")
	r.WaitMissing("leads to no queue")
	r.Terminate()
	s.Must(s.Client.Bind(s.Dead, "", s.Queue))
	s.underPolicy(`(\.dead)?$`, object{"dead-letter-exchange": s.Queue, "max-length": 9})
	s.start(settings, s.withPolicies()).namesDanger(settings, "warn", s.Dead, "max-length")
	if letters := s.DeadLetters(1); len(letters) != 1 || letters[0].MessageId != "bad" {
		t.Errorf("dead letters: %v", letters)
	}
	s.Posts("bad", 1)
}

// Catches: a start that depends on the management API, and a user who needs more than the tag.
func TestNoLossWhateverTheManagementAPISays(t *testing.T) {
	t.Parallel()
	s := newStand(t, nil)
	s.underPolicy("$", object{"message-ttl": 3_600_000})
	s.manage(http.MethodPut, "users/"+s.Queue, object{"password": sessionPassword, "tags": "management"}, nil)
	s.manage(http.MethodPut, "permissions/%2F/"+s.Queue, object{"configure": "^$", "write": "^$", "read": "^$"}, nil)
	loggingIn := func(password string) env {
		return env{"RABBITMQ_MANAGEMENT_URL": strings.Replace(s.Broker.ManagementURL, "//", "//"+url.UserPassword(s.Queue, password).String()+"@", 1)}
	}
	refused := s.start(loggingIn("wrong-" + sessionPassword))
	s.Publish("a")
	s.Answered("a")
	refused.WaitLine(func(l testkit.LogLine) bool { return strings.Contains(l.Message(), "policies cannot be read") })
	refused.wants(s.Settings(loggingIn("wrong-"+sessionPassword)), 0, "the tag management", "check", "--timeout", "1m")
	refused.keepsSecret(sessionPassword, url.QueryEscape(sessionPassword))

	least := s.start(loggingIn(sessionPassword))
	least.namesDanger(loggingIn(sessionPassword), "warn", s.Queue, "message-ttl")
	least.keepsSecret(sessionPassword)
}
