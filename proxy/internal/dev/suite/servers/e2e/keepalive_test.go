//go:build e2e

package e2e

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/internal/dev/kit/doctest"
	"rabbitonce/proxy/internal/dev/kit/fixture"
	"rabbitonce/proxy/internal/dev/kit/must"
	"rabbitonce/proxy/internal/dev/kit/testkit"
)

const riskLine = "the broker can delete messages of this queue"

func (s *stand) hasDefaultLimit() bool { return brokerVersion(s.T) >= 400 }

// countsEveryRefresh reports whether the broker has no way to keep a quorum queue alive without a counted return.
func (s *stand) countsEveryRefresh() bool { return s.hasDefaultLimit() && s.countsReturns() }

// redeclare replaces a queue.
func (s *stand) redeclare(queue string, declare func(string, amqp.Table) error, arguments amqp.Table) {
	s.Helper()
	s.Must(s.Client.Delete(queue))
	s.Must(declare(queue, arguments))
}

// redeclareAs replaces the source queue by one of this type.
func (s *stand) redeclareAs(kind string) {
	s.Helper()
	s.redeclare(s.Queue, map[string]func(string, amqp.Table) error{"quorum": s.Client.DeclareQuorum, "classic": s.Client.DeclareClassic}[kind], nil)
}

// checkSays runs check next to the replica.
func (r *replica) checkSays(ordering string, code int, words string) {
	s := r.stand
	s.Helper()
	r.wants(env{
		"RABBITMQ_URL": s.Broker.URL, "REDIS_URL": s.Redis.URL, "QUEUES": s.Queue, "FORWARD_URL": s.Service.URL, "ORDERING": ordering,
	}, code, words, "check", "--timeout", "1m")
}

// warnsOf wants the words in the log, in /status and from check.
func (r *replica) warnsOf(ordering, words string) {
	s := r.stand
	s.Helper()
	r.WaitLine(func(l testkit.LogLine) bool {
		return l.Message() == riskLine && strings.Contains(fmt.Sprint(l.Fields), words)
	})
	s.Until("/status warns", func() (bool, error) {
		_, body, err := r.Get(s.Ctx, "/status")
		return strings.Contains(string(body), words), err
	})
	r.checkSays(ordering, 0, words)
}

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
			s.redeclare(s.Queue, s.Client.DeclareAutoDelete, c.arguments)
			r := s.start(env{"ORDERING": c.ordering, "RETRY_HOLD": "20ms"})
			r.WaitConsuming()
			r.warnsOf(c.ordering, "without auto-delete")
			s.Service.Stop()
			orders := fixture.IDs("order", 30)
			s.Publish(orders...)
			r.WaitMissing("service")
			s.Outage(1500 * time.Millisecond)
			r.pauseAndWait()
			s.Outage(1500 * time.Millisecond)
			s.Must(s.Service.Start())
			r.resume()
			s.Answered(orders...)
			s.Once(orders...)
			if c.ordering != "none" {
				s.inOrder(orders)
			}
		})
	}
}

func TestCheckWarnsOfQueuesThatLoseMessages(t *testing.T) {
	t.Parallel()
	t.Run("an ordered queue with a delivery limit", func(t *testing.T) {
		s := newStand(t, nil)
		arguments, remedy := amqp.Table{"x-delivery-limit": 20}, "without x-delivery-limit"
		if s.hasDefaultLimit() {
			arguments, remedy = nil, "a second policy would replace the first"
		}
		s.redeclare(s.Queue, s.Client.DeclareQuorum, arguments)
		s.start(env{"ORDERING": "queue"}).warnsOf("queue", remedy)
	})
	t.Run("a queue that expires, and dead letters that vanish", func(t *testing.T) {
		s := newStand(t, fixture.Always(testkit.Action{Status: 400}))
		s.redeclare(s.Queue, s.Client.DeclareQuorum, amqp.Table{"x-delivery-limit": 2, "x-expires": 15_000})
		r := s.start()
		s.Publish("dies")
		r.WaitMetric(`rabbitonce_deliveries_total{outcome="dead_letter",queue="{queue}"}`, 1)
		if s.countsEveryRefresh() {
			r.warnsOf("none", "even while replicas run")
			return
		}
		r.warnsOf("none", "without x-expires")
		s.Outage(10 * time.Second) // a refresh sees the dead letter
		s.Must(s.Client.Delete(s.Dead))
		r.warnsOf("none", s.Dead+" had messages and has disappeared")
	})
}

// Without the configure permission, the process cannot find out that the queue is auto-delete.
func TestAutoDeleteQueueIsKeptUnrecognized(t *testing.T) {
	t.Parallel()
	s := newStand(t, nil)
	s.redeclare(s.Queue, s.Client.DeclareAutoDelete, nil)
	user := s.Queue
	s.ctl("add_user", user, sessionPassword)
	s.ctl("set_permissions", user, "^none$", ".*", ".*")
	r := s.start(env{"RABBITMQ_USERNAME": user, "RABBITMQ_PASSWORD": sessionPassword})
	r.WaitConsuming()
	r.pauseAndWait()
	s.Publish("a", "b", "c")
	r.resume()
	s.Answered("a", "b", "c")
}

func TestCheckFindsAForgottenConsumer(t *testing.T) {
	t.Parallel()
	s := newStand(t, nil)
	l := s.NewProxies()
	r := s.start(l.Env)
	r.WaitConsuming()
	cancel := l.AMQP.Barrier(testkit.ToClient, testkit.AMQPMethod(60, 30))
	s.Must(s.Client.Delete(s.Queue))
	s.Must(cancel.Wait(s.Ctx)) // RabbitMQ 3.10 sends none if the queue is back at once: see docs/guarantees.md
	s.Declare(s.Queue)
	cancel.Swallow()
	r.checkSays("none", 1, "the broker has none")
	r.pauseAndWait() // which starts a new session sooner than a message would
	r.resume()
	s.waitConsumers(s.Queue, 1)
	r.checkSays("none", 0, "consumes the queue")
}

func TestDeclaredQueueIsExplained(t *testing.T) {
	t.Parallel()
	s := newStand(t, nil)
	s.Must(s.Client.Delete(s.Queue))
	s.start(env{"RABBITMQ_DECLARE": "true"}).WaitLog("the queue was missing and was declared as a quorum queue")
	refusal, ok := errors.AsType[*amqp.Error](s.Client.DeclareClassic(s.Queue, nil))
	if !ok {
		t.Fatal("the broker accepted another declaration")
	}
	reason, _, _ := strings.Cut(refusal.Reason, " '")
	must.Contain(t, doctest.Read(t, "docs/message-ids.md"), fmt.Sprint(refusal.Code, " ", reason))
	must.Contain(t, doctest.Read(t, "docs/quickstart.md"), "x-queue-type: quorum")
	s.Must(s.Client.DeclareQuorum(s.Queue, nil))
}

func (s *stand) waitConsumers(queue string, want int) {
	s.Helper()
	s.Until(fmt.Sprintf("%s has %d consumers", queue, want), func() (bool, error) {
		_, consumers, err := s.Client.Depth(queue)
		return consumers == want, err
	})
}

// outlive returns when the message "a" has had a request and two seconds have passed.
func (s *stand) outlive(r *replica, expiration string) {
	s.Helper()
	r.WaitConsuming()
	m := fixture.Message("a")
	m.Expiration = expiration
	s.Must(s.Client.PublishTo(s.Ctx, s.Queue, m))
	s.Begun("a", 1)
	s.Outage(2500 * time.Millisecond)
}
