package e2e

import (
	"net/http"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/internal/kit/testkit"
)

const shortExpiration = 2 * time.Second

// beginExpiring starts a replica, and returns when the message "a" has had a request and shortExpiration has passed.
func beginExpiring(t *testing.T, expiration string, first testkit.Action, settings env) (*stand, *replica) {
	t.Helper()
	s := newStand(t, func(r testkit.Received) testkit.Action {
		if r.Key == "a" && r.Number == 1 {
			return first
		}
		return testkit.Action{}
	})
	r := s.start(settings)
	s.outlive(r, expiration)
	return s, r
}

func (s *stand) outlive(r *replica, expiration string) {
	s.t.Helper()
	r.waitConsuming()
	m := message("a")
	m.Expiration = expiration
	s.must(s.client.PublishTo(s.ctx, s.queue, m))
	s.begun("a", 1)
	s.outage(shortExpiration + time.Second/2)
}

// Catches: begun work returned to a broker that deletes it; a wait queue declared too late for the end of a shutdown.
func TestBegunWorkDoesNotExpire(t *testing.T) {
	t.Parallel()
	fail := testkit.Action{Status: http.StatusInternalServerError}
	for name, tt := range map[string]struct {
		first testkit.Action
		end   func(*replica)
	}{
		"stopped in the wait":    {fail, (*replica).term},
		"paused in the wait":     {fail, (*replica).pauseAndWait},
		"stopped in the request": {testkit.Action{Hang: true}, (*replica).term},
		"killed in the wait": {fail, func(r *replica) {
			r.waitMetric(`rabbitonce_deliveries_total{outcome="parked",queue="{queue}"}`, 1)
			r.kill()
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			settings := env{"RETRY_BACKOFF": "4s", "SHUTDOWN_GRACE": "9s", "FORWARD_TIMEOUT": "11s"}
			s, first := beginExpiring(t, "2000", tt.first, settings)
			tt.end(first)
			s.start(settings)
			s.answered("a")
			s.posts("a", 2)
			s.noLetters()
		})
	}
}

// Catches: begun work returned to a queue whose own TTL has expired.
func TestBegunWorkOutlivesTheQueuesTTL(t *testing.T) {
	t.Parallel()
	s := newStand(t, deferAll)
	s.redeclare(s.queue, s.client.DeclareSource, amqp.Table{"x-message-ttl": shortExpiration.Milliseconds()})
	settings := env{"RETRY_BACKOFF": "1s", "RETRY_HOLD": "2s"}
	first := s.start(settings)
	s.outlive(first, "")
	s.start(settings).waitConsuming()
	first.term()
	s.service.Behave(acceptAll)
	s.answered("a")
}

// Catches: a failed request whose message the broker deleted when the connection was lost.
func TestBegunWorkOutlivesItsConnection(t *testing.T) {
	t.Parallel()
	release := make(chan struct{})
	s := newStand(t, func(r testkit.Received) testkit.Action {
		if r.Number == 1 {
			return testkit.Action{Wait: release, Status: http.StatusInternalServerError}
		}
		return testkit.Action{}
	})
	legs := s.newLegs()
	r := s.start(legs.env, env{"RETRY_HOLD": "1s"})
	s.outlive(r, "2000")
	legs.amqp.Cut()
	s.outage(time.Second)
	close(release)
	s.answered("a")
	s.posts("a", 2)
}

// Catches: an ordered message that expires without a trace, or loses its position although it has not expired.
func TestOrderedWorkThatExpiresLeavesADeadLetter(t *testing.T) {
	t.Parallel()
	for name, expiration := range map[string]string{"expired": "2000", "not expired": "3600000"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			settings := env{"ORDERING": "queue", "RETRY_BACKOFF": "10s"}
			s, first := beginExpiring(t, expiration, testkit.Action{Status: http.StatusInternalServerError}, settings)
			first.term()
			s.publish("b")
			s.start(settings)
			s.answered("b")
			if name == "not expired" {
				s.posts("a", 2)
			}
			s.putBack(1)
			s.answered("a")
			s.settled()
			s.posts("a", 2)
		})
	}
}
