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

func TestAutoDeleteQueueIsKept(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		ordering  string
		arguments amqp.Table
	}{
		"unordered":     {"none", nil},
		"single active": {"queue", amqp.Table{"x-single-active-consumer": true}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newStand(t, nil)
			s.redeclare(s.queue, s.client.DeclareAutoDelete, c.arguments)
			r := s.start(env{"ORDERING": c.ordering, "RETRY_HOLD": "20ms"})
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

func TestCheckFindsAForgottenConsumer(t *testing.T) {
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
	r.pauseAndWait() // which starts a new session sooner than a message would
	r.resume()
	s.waitConsumers(s.queue, 1)
	r.checkSays("none", 0, "consumes the queue")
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

func (s *stand) waitConsumers(queue string, want int) {
	s.t.Helper()
	s.eventually(fmt.Sprintf("%s has %d consumers", queue, want), func() (bool, error) {
		_, consumers, err := s.client.Depth(queue)
		return consumers == want, err
	})
}

// outlive returns when the message "a" has had a request and two seconds have passed.
func (s *stand) outlive(r *replica, expiration string) {
	s.t.Helper()
	r.waitConsuming()
	m := message("a")
	m.Expiration = expiration
	s.must(s.client.PublishTo(s.ctx, s.queue, m))
	s.begun("a", 1)
	s.outage(2500 * time.Millisecond)
}
