//go:build e2e

package e2e

import (
	"net/http"
	"slices"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/internal/dev/kit/fixture"
	"rabbitonce/proxy/internal/dev/kit/must"
	"rabbitonce/proxy/internal/dev/kit/testkit"
)

// shortExpiry makes a replica refresh its queues every five seconds.
const shortExpiry = 15 * time.Second

func (s *stand) expiring() {
	s.Helper()
	s.redeclare(s.Queue, s.Client.DeclareQuorum, amqp.Table{"x-expires": shortExpiry.Milliseconds()})
}

// Catches: a refresh that returns the first dead letter, because the declaration says that the queue has no delivery limit.
func TestNoLossOfLettersByARefresh(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"under a policy", "declared again"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newStand(t, fixture.Always(testkit.Action{Status: http.StatusBadRequest}))
			s.expiring()
			s.Must(s.Client.Delete(s.Dead))
			s.start()
			s.Publish("a", "b", "c")
			s.Until("the replica has declared the queue", func() (bool, error) { return s.Client.Exists(s.Dead) })
			s.holdsReady(s.Dead, 3)
			if name == "under a policy" {
				s.underPolicy("", object{"delivery-limit": 2})
			} else {
				s.Outage(shortExpiry / 2)
				s.Must(s.Client.Delete(s.Dead))
				s.Outage(time.Second) // see docs/guarantees.md
				s.Must(s.Client.DeclareQuorum(s.Dead, nil))
				s.publishLetters("a", "b", "c")
			}
			s.Outage(shortExpiry * 3 / 4)
			s.holdsReady(s.Dead, 3)
			s.neverReturned(s.DeadLetters(3))
		})
	}
}

// Catches: a refresh that raises the count of a waiting message, which is then parked again at each arrival.
func TestNoLossOfARetryByARefresh(t *testing.T) {
	t.Parallel()
	s := newStand(t, fixture.First(testkit.Action{Status: http.StatusInternalServerError}))
	s.expiring()
	r := s.start(env{"RETRY_BACKOFF": "20s"})
	s.Publish("a")
	s.Answered("a")
	if samples, err := r.Metrics(s.Ctx); err != nil || samples[`rabbitonce_deliveries_total{outcome="parked",queue="`+s.Queue+`"}`] > 1 {
		t.Errorf("parked more than once: %v", err)
	}
}

// Catches: a message that others keep returning in its wait queue, parked for ever.
func TestNoLossOfAMessageThatArrivesWithReturnsForTooLong(t *testing.T) {
	t.Parallel()
	s := newStand(t, nil)
	s.redeclare(s.Queue, s.Client.DeclareQuorum, nil)
	m := fixture.Message("a")
	m.Headers = amqp.Table{
		"x-rabbitonce-parked-exchange": "", "x-rabbitonce-parked-routing-key": s.Queue,
		"x-rabbitonce-parked-first-seen": time.Now().Add(-25 * time.Hour).Format(time.RFC3339),
	}
	s.Must(s.Client.PublishTo(s.Ctx, s.Queue, m))
	for range 3 {
		channel, end := s.channel()
		s.get(channel)
		end()
	}
	r := s.start()
	s.Answered("a")
	r.hasMetrics(map[string]float64{`rabbitonce_deliveries_total{outcome="parked",queue="{queue}"}`: 0})
}

// Catches: a queue that expires while a replica is connected, because its reason for having no consumer was not on a list.
func TestNoLossOfAQueueWithoutAConsumer(t *testing.T) {
	t.Parallel()
	outlast := func(s *stand, r *replica) (kept bool) {
		if s.countsEveryRefresh() {
			s.Until("the replica warns", func() (bool, error) { return holdsAll(r.Logs.Text(), []string{"even while replicas run"}), nil })
			return false
		}
		s.Outage(shortExpiry + 3*time.Second)
		return true
	}
	t.Run("ordered, without its service", func(t *testing.T) {
		t.Parallel()
		s := newStand(t, nil)
		s.expiring()
		orders := fixture.IDs("order", 50)
		s.Publish(orders...)
		s.Service.Stop()
		r := s.start(env{"ORDERING": "queue", "PREFETCH": "40", "FORWARD_TIMEOUT": "10s"})
		if outlast(s, r) {
			r.Terminate()
			kept := s.Drain(s.Queue)
			s.neverReturned(kept)
			must.Equal(t, "the queue", orders, messageIDs(kept))
		}
	})
	t.Run("stopped at an undecodable message", func(t *testing.T) {
		t.Parallel()
		s := newStand(t, nil)
		s.redeclare(s.Queue, s.Client.DeclareQuorum, amqp.Table{"x-expires": shortExpiry.Milliseconds(), "x-delivery-limit": 3})
		poison := fixture.Message("poison")
		poison.Headers = nested(40)
		s.Must(s.Client.PublishTo(s.Ctx, s.Queue, poison))
		r := s.start()
		r.WaitMetric(`rabbitonce_session_ends_total{queue="{queue}",why="undecodable"}`, 2)
		if outlast(s, r) {
			s.holdsReady(s.Queue, 1)
		}
	})
}

// Catches: "messages stay in the queue", said of a queue that was deleted while no session could notice.
func TestNoLossUnreportedWhileAQueueIsIdle(t *testing.T) {
	t.Parallel()
	for name, stop := range map[string]func(*replica){
		"paused": (*replica).pauseAndWait,
		"service away": func(r *replica) {
			r.stand.Service.Stop()
			r.stand.Publish("a")
			r.WaitMetric(`rabbitonce_session_ends_total{queue="{queue}",why="paused"}`, 1)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newStand(t, nil)
			r := s.start(env{"RETRY_HOLD": "100ms"})
			r.WaitConsuming()
			stop(r)
			s.Must(s.Client.Delete(s.Queue))
			r.WaitLog("waiting", "why", "queue-missing")
			text := r.publicText()
			must.Contain(t, text, "There is no such queue", "are lost")
			must.Omit(t, text, "stay in the queue")
			s.Outage(time.Second)
			s.Declare(s.Queue)
			r.WaitStatus("no longer missing its queue", func(st fixture.Status) bool {
				return !slices.ContainsFunc(st.Missing, func(line string) bool { return holdsAll(line, []string{"are lost"}) })
			})
		})
	}
}
