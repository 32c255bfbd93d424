package e2e

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/internal/kit/testkit"
)

const riskLine = "the broker can delete messages of this queue"

func (s *stand) hasDefaultLimit() bool {
	s.t.Helper()
	version, err := s.broker.Version()
	s.must(err)
	return !strings.HasPrefix(version, "RabbitMQ 3.")
}

// countsEveryRefresh reports whether the broker has no way to keep a quorum queue alive without a counted return.
func (s *stand) countsEveryRefresh() bool {
	s.t.Helper()
	version, err := s.broker.Version()
	s.must(err)
	return regexp.MustCompile(`^RabbitMQ 4\.[012]\.`).MatchString(version)
}

// redeclare replaces a queue.
func (s *stand) redeclare(queue string, declare func(string, amqp.Table) error, arguments amqp.Table) {
	s.t.Helper()
	s.must(s.client.Delete(queue))
	s.must(declare(queue, arguments))
}

// checkSays runs check next to the replica.
func (r *replica) checkSays(ordering string, code int, words string) {
	s := r.stand
	s.t.Helper()
	r.wants(env{
		"RABBITMQ_URL": s.broker.URL, "REDIS_URL": s.redis.URL, "QUEUES": s.queue, "FORWARD_URL": s.service.URL, "ORDERING": ordering,
	}, code, words, "check", "--timeout", "1m")
}

// warnsOf wants the words in the log, in /status and from check.
func (r *replica) warnsOf(ordering, words string) {
	s := r.stand
	s.t.Helper()
	_, err := r.Logs.Wait(s.ctx, func(l testkit.LogLine) bool {
		return l.Message() == riskLine && strings.Contains(fmt.Sprint(l.Fields), words)
	})
	s.must(err)
	s.eventually("/status warns", func() (bool, error) {
		_, body, err := r.Get(s.ctx, "/status")
		return strings.Contains(string(body), words), err
	})
	r.checkSays(ordering, 0, words)
}

func deferAll(testkit.Received) testkit.Action {
	return testkit.Action{Status: http.StatusServiceUnavailable}
}
func acceptAll(testkit.Received) testkit.Action { return testkit.Action{} }

func TestOrderedQueueReturnsNothing(t *testing.T) {
	t.Parallel()
	s := newStand(t, deferAll)
	arguments, remedy := amqp.Table{"x-delivery-limit": 20}, "without x-delivery-limit"
	if s.hasDefaultLimit() {
		arguments, remedy = nil, "a second policy would replace the first"
	}
	s.redeclare(s.queue, s.client.DeclareQuorum, arguments)
	orders := ids("order", 3)
	s.publish(orders...)
	r := s.start(orderly("queue"), env{"FORWARD_UNKNOWN_MAX": "5"})
	r.warnsOf("queue", remedy)
	for range 22 {
		r.pauseAndWait()
		posts := s.service.Journal.Count()
		s.outage(60 * time.Millisecond)
		if s.service.Journal.Count() != posts {
			t.Fatal("a request began during the pause")
		}
		r.resume()
		s.begun(orders[0], posts+1)
	}
	s.must(s.service.Shutdown(s.ctx))
	r.waitMissing("service")
	s.outage(2500 * time.Millisecond)
	s.service.Behave(acceptAll)
	s.must(s.service.Start())
	s.answered(orders...)
	s.inOrder(orders)
	r.hasMetrics(map[string]float64{`rabbitonce_deliveries_total{outcome="returned",queue="{queue}"}`: 0})

	r.pauseAndWait()
	s.publish("held")
	r.waitMetric(`rabbitonce_waiting{queue="{queue}"}`, 1)
	r.term()
	s.stillness(1)
}

func TestOrderedHandOverStopsBeforeTheLimit(t *testing.T) {
	t.Parallel()
	s := newStand(t, deferAll)
	s.redeclare(s.queue, s.client.DeclareQuorum, amqp.Table{"x-delivery-limit": 5, "x-single-active-consumer": true})
	orders := ids("order", 3)
	s.publish(orders...)
	active := s.start(orderly("queue"))
	active.waitConsuming()
	standby := s.start(orderly("queue"))
	for range 2 {
		standby.waitConsuming()
		active.pauseAndWait()
		standby.waitMetric(`rabbitonce_waiting{queue="{queue}"}`, 2)
		active.resume()
		active, standby = standby, active
	}
	standby.waitConsuming()
	active.pauseAndWait()
	s.outage(2500 * time.Millisecond)
	active.hasMetrics(map[string]float64{`rabbitonce_waiting{queue="{queue}"}`: 3})
	s.service.Behave(acceptAll)
	active.resume()
	s.answered(orders...)
	s.inOrder(orders)
}

func TestAutoDeleteQueueIsKept(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		ordering  string
		arguments amqp.Table
	}{
		"unordered":     {"none", nil},
		"ordered":       {"queue", nil},
		"single active": {"queue", amqp.Table{"x-single-active-consumer": true}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newStand(t, nil)
			s.redeclare(s.queue, s.client.DeclareAutoDelete, c.arguments)
			r := s.start(orderly(c.ordering))
			r.waitConsuming()
			r.warnsOf(c.ordering, "without auto-delete")
			s.service.Stop()
			orders := ids("order", 30)
			s.publish(orders...)
			r.waitMissing("service")
			s.outage(1500 * time.Millisecond)
			r.pauseAndWait()
			s.outage(1500 * time.Millisecond)
			s.must(s.service.Start())
			r.resume()
			s.answered(orders...)
			s.once(orders...)
			if c.ordering != "none" {
				s.inOrder(orders)
			}
		})
	}
}

func TestAutoDeleteQueueOutlivesARollout(t *testing.T) {
	t.Parallel()
	s := newStand(t, nil)
	s.redeclare(s.queue, s.client.DeclareAutoDelete, nil)
	old := s.start()
	old.waitConsuming()
	old.pauseAndWait()
	s.service.Stop()
	s.start()
	s.eventually("both replicas have a stand-in", func() (bool, error) {
		_, consumers, err := s.client.Depth(s.queue)
		return consumers == 2, err
	})
	s.publish("a", "b", "c")
	old.term()
	s.must(s.service.Start())
	s.answered("a", "b", "c")
}

// Without the configure permission, the process cannot find out that the queue is auto-delete.
func TestAutoDeleteQueueIsKeptUnrecognized(t *testing.T) {
	t.Parallel()
	s := newStand(t, nil)
	s.redeclare(s.queue, s.client.DeclareAutoDelete, nil)
	user := s.queue
	s.ctl("add_user", user, sessionPassword)
	s.ctl("set_permissions", user, "^none$", ".*", ".*")
	r := s.start(env{"RABBITMQ_USERNAME": user, "RABBITMQ_PASSWORD": sessionPassword})
	r.waitConsuming()
	r.pauseAndWait()
	s.publish("a", "b", "c")
	r.resume()
	s.answered("a", "b", "c")
}

func TestForgottenConsumerIsReplaced(t *testing.T) {
	t.Parallel()
	s := newStand(t, nil)
	l := s.newLegs()
	r := s.start(l.env)
	r.waitConsuming()
	cancel := l.amqp.Barrier(testkit.ToClient, testkit.AMQPMethod(60, 30))
	s.must(s.client.Delete(s.queue))
	s.must(cancel.Wait(s.ctx)) // RabbitMQ 3.10 sends none if the queue is back at once: see docs/guarantees.md
	s.declare(s.queue)
	cancel.Swallow()
	r.checkSays("none", 1, "the broker has none")
	s.publish("a")
	s.answered("a")
	r.checkSays("none", 0, "consumes the queue")
}

// The limit of 2 would drop a message that every refresh simply returned. On RabbitMQ 4.0 to 4.2 only a warning is possible.
func TestExpiringQueuesAreKept(t *testing.T) {
	t.Parallel()
	const expires = 15 * time.Second
	s := newStand(t, func(r testkit.Received) testkit.Action {
		return testkit.Action{Status: map[string]int{"waits": 500, "dies": 400}[r.Key]}
	})
	policy := fmt.Sprintf(`{"expires": %d}`, expires.Milliseconds())
	_, err := s.broker.Ctl(s.ctx, "set_policy", "--apply-to", "queues", s.queue, "^"+s.queue+`\.`, policy)
	s.must(err)
	s.redeclare(s.dead, s.client.DeclareQuorum, amqp.Table{"x-delivery-limit": 2})
	s.redeclare(s.queue, s.client.DeclareQuorum, amqp.Table{"x-delivery-limit": 2, "x-expires": expires.Milliseconds()})
	r := s.start(env{"RETRY_BACKOFF": "10m", "RETRY_HOLD": "1s"})
	s.publish("waits", "dies")
	r.waitMetric(`rabbitonce_deliveries_total{outcome="parked",queue="{queue}"}`, 1)
	r.waitMetric(`rabbitonce_deliveries_total{outcome="dead_letter",queue="{queue}"}`, 1)
	r.pauseAndWait()
	if s.countsEveryRefresh() {
		r.warnsOf("none", "even while replicas run")
		return
	}
	s.publish("later")
	s.outage(expires + 8*time.Second) // a quorum queue looks at its expiry every 5 s
	r.resume()
	s.answered("later")
	for _, queue := range []string{s.dead, s.queue + ".wait.10m"} {
		s.eventually(queue+" has its message", func() (bool, error) {
			ready, _, err := s.client.Depth(queue)
			s.must(err)
			return ready == 1, fmt.Errorf("%d ready", ready)
		})
	}
	r.warnsOf("none", "without x-expires")
	s.must(s.client.Delete(s.dead))
	r.warnsOf("none", s.dead+" had messages and has disappeared")
}

func TestDeclaredQueueIsExplained(t *testing.T) {
	t.Parallel()
	s := newStand(t, nil)
	s.must(s.client.Delete(s.queue))
	s.start(env{"RABBITMQ_DECLARE": "true"}).waitLog("the queue was missing and was declared as a quorum queue")
	refusal, ok := errors.AsType[*amqp.Error](s.client.DeclareClassic(s.queue, nil))
	if !ok {
		t.Fatal("the broker accepted another declaration")
	}
	page, err := os.ReadFile("../../../../docs/quickstart.md")
	s.must(err)
	reason, _, _ := strings.Cut(refusal.Reason, " '")
	for _, words := range []string{fmt.Sprint(refusal.Code, " ", reason), "x-queue-type: quorum"} {
		if !strings.Contains(string(page), words) {
			t.Errorf("the quickstart does not say %q", words)
		}
	}
	s.must(s.client.DeclareQuorum(s.queue, nil))
}
