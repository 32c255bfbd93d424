//go:build e2e

package policies

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/doctest"
	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

const riskLine = "the broker can delete messages of this queue"

// countsEveryRefresh reports whether the broker has no way to keep a quorum queue alive without a counted return.
func countsEveryRefresh(d *fixture.Deployment) bool { return d.HasDefaultLimit() && d.CountsReturns() }

// checkSays runs check next to the replica.
func checkSays(r *fixture.Replica, ordering string, code int, words string) {
	d := r.Deployment
	d.Helper()
	r.WantCommand(fixture.Env{
		"RABBITMQ_URL": d.Broker.URL, "REDIS_URL": d.Redis.URL, "QUEUES": d.Queue, "FORWARD_URL": d.Service.URL,
		"ORDERING": ordering, "FORWARD_ON_UNKNOWN": "retry",
	}, code, words, "check", "--timeout", "1m")
}

// warnsOf wants the words in the log, in /status and from check.
func warnsOf(r *fixture.Replica, ordering, words string) {
	d := r.Deployment
	d.Helper()
	r.WaitLine(func(l testkit.LogLine) bool {
		return l.Message() == riskLine && strings.Contains(fmt.Sprint(l.Fields), words)
	})
	d.Until("/status warns", func() (bool, error) {
		_, body, err := r.Get(d.Ctx, "/status")
		return strings.Contains(string(body), words), err
	})
	checkSays(r, ordering, 0, words)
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
			d := fixture.NewDeployment(t, nil)
			d.Redeclare(d.Queue, d.Client.DeclareAutoDelete, c.arguments)
			r := d.Start(fixture.RetryPolicy, fixture.Env{"ORDERING": c.ordering, "RETRY_HOLD": "20ms"})
			r.WaitConsuming()
			warnsOf(r, c.ordering, "without auto-delete")
			d.Service.Stop()
			orders := fixture.IDs("order", 30)
			d.Publish(orders...)
			r.WaitMissing("service")
			d.Outage(1500 * time.Millisecond)
			r.PauseQueue()
			d.Outage(1500 * time.Millisecond)
			d.Must(d.Service.Start())
			r.ResumeQueue()
			d.Answered(orders...)
			d.Once(orders...)
			if c.ordering != "none" {
				d.WantInOrder(orders)
			}
		})
	}
}

func TestCheckWarnsOfQueuesThatLoseMessages(t *testing.T) {
	t.Parallel()
	t.Run("an ordered queue with a delivery limit", func(t *testing.T) {
		d := fixture.NewDeployment(t, nil)
		arguments, remedy := amqp.Table{"x-delivery-limit": 20}, "without x-delivery-limit"
		if d.HasDefaultLimit() {
			arguments, remedy = nil, "a second policy would replace the first"
		}
		d.Redeclare(d.Queue, d.Client.DeclareQuorum, arguments)
		warnsOf(d.Start(ordered), "queue", remedy)
	})
	t.Run("a queue that expires, and dead letters that vanish", func(t *testing.T) {
		d := fixture.NewDeployment(t, fixture.Always(testkit.Action{Status: 400}))
		d.Redeclare(d.Queue, d.Client.DeclareQuorum, amqp.Table{"x-delivery-limit": 2, "x-expires": 15_000})
		r := d.Start()
		d.Publish("dies")
		r.WaitMetric(`rabbitonce_deliveries_total{outcome="dead_letter",queue="{queue}"}`, 1)
		if countsEveryRefresh(d) {
			warnsOf(r, "none", "even while replicas run")
			return
		}
		warnsOf(r, "none", "without x-expires")
		d.Outage(10 * time.Second) // a refresh sees the dead letter
		d.Must(d.Client.Delete(d.Dead))
		warnsOf(r, "none", d.Dead+" had messages and has disappeared")
	})
}

// Without the configure permission, the process cannot find out that the queue is auto-delete.
func TestAutoDeleteQueueIsKeptUnrecognized(t *testing.T) {
	t.Parallel()
	d := fixture.NewDeployment(t, nil)
	d.Redeclare(d.Queue, d.Client.DeclareAutoDelete, nil)
	user := d.Queue
	d.Ctl("add_user", user, fixture.Password)
	d.Ctl("set_permissions", user, "^none$", ".*", ".*")
	r := d.Start(fixture.Env{"RABBITMQ_USERNAME": user, "RABBITMQ_PASSWORD": fixture.Password})
	r.WaitConsuming()
	r.PauseQueue()
	d.Publish("a", "b", "c")
	r.ResumeQueue()
	d.Answered("a", "b", "c")
}

func TestCheckFindsAForgottenConsumer(t *testing.T) {
	t.Parallel()
	d := fixture.NewDeployment(t, nil)
	l := d.NewProxies()
	r := d.Start(l.Env)
	r.WaitConsuming()
	cancel := l.AMQP.Barrier(testkit.ToClient, testkit.AMQPMethod(60, 30))
	d.Must(d.Client.Delete(d.Queue))
	d.Must(cancel.Wait(d.Ctx)) // RabbitMQ 3.10 sends none if the queue is back at once: see docs/5-reference/guarantees.md
	d.Declare(d.Queue)
	cancel.Swallow()
	checkSays(r, "none", 1, "the broker has none")
	r.PauseQueue() // which starts a new session sooner than a message would
	r.ResumeQueue()
	d.WaitConsumers(d.Queue, 1)
	checkSays(r, "none", 0, "consumes the queue")
}

func TestDeclaredQueueIsExplained(t *testing.T) {
	t.Parallel()
	d := fixture.NewDeployment(t, nil)
	d.Must(d.Client.Delete(d.Queue))
	d.Start(fixture.Env{"RABBITMQ_DECLARE": "true"}).WaitLog("the queue was missing and was declared as a quorum queue")
	refusal, ok := errors.AsType[*amqp.Error](d.Client.DeclareClassic(d.Queue, nil))
	if !ok {
		t.Fatal("the broker accepted another declaration")
	}
	reason, _, _ := strings.Cut(refusal.Reason, " '")
	must.Contain(t, doctest.Read(t, "docs/5-reference/message-ids.md"), fmt.Sprint(refusal.Code, " ", reason))
	d.Must(d.Client.DeclareQuorum(d.Queue, nil))
}

// outlive returns when the message "a" has had a request and two seconds have passed.
func outlive(d *fixture.Deployment, r *fixture.Replica, expiration string) {
	d.Helper()
	r.WaitConsuming()
	m := fixture.Message("a")
	m.Expiration = expiration
	d.Must(d.Client.PublishTo(d.Ctx, d.Queue, m))
	d.Begun("a", 1)
	d.Outage(2500 * time.Millisecond)
}
