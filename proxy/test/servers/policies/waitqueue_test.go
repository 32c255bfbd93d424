//go:build e2e

package policies

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

// wantNumbered wants the attempts of each ID to be numbered from 1 without a gap, none of unknown outcome, and the last one alone to have succeeded.
func wantNumbered(d *fixture.Deployment, ids ...string) {
	d.Helper()
	for _, id := range ids {
		entries := d.Service.Journal.ByKey(id)
		for i, e := range entries {
			if e.Attempt != strconv.Itoa(i+1) || e.Unknown || (e.Status == http.StatusOK) != (i == len(entries)-1) {
				d.Errorf("POST %d of %d of %s says attempt %s, unknown %t, and was answered %d", i+1, len(entries), id, e.Attempt, e.Unknown, e.Status)
			}
		}
		if len(entries) == 0 {
			d.Errorf("no POST of %s", id)
		}
	}
}

// Catches: priorities in a wait queue, where RabbitMQ 4.0 to 4.2 keep an expired message behind a younger one of a higher priority.
func TestAPriorityDelaysNoOtherRetry(t *testing.T) {
	t.Parallel()
	d := fixture.NewDeployment(t, fixture.First(testkit.Action{Status: http.StatusInternalServerError}))
	d.Defaults = fixture.Retry500
	replica := d.Start(fixture.Env{"RETRY_HOLD": "200ms", "RETRY_BACKOFF": "5s", "FORWARD_CONCURRENCY": "1"})
	d.Publish("ordinary")
	replica.WaitSettled("parked", 1)
	d.Outage(3 * time.Second)
	urgent := fixture.Message("urgent")
	urgent.Priority = 9
	d.Must(d.Client.PublishTo(d.Ctx, d.Queue, urgent))
	d.Answered("ordinary", "urgent")
	first, second := d.Posts("ordinary", 2)[1], d.Posts("urgent", 2)[1]
	if lead := second.Began.Sub(first.Began); lead < 500*time.Millisecond {
		t.Errorf("the ordinary message was retried %v before the urgent one, want about 3s", lead)
	}
	if h := second.Header; h.Get("RabbitMQ-Priority") != "9" || h.Get("RabbitMQ-Header-x-rabbitonce-parked-priority") != "" {
		t.Errorf("the priority was not restored: %v", h)
	}
}

// everyType is a header of each type that a message can have in AMQP 0-9-1 and RabbitMQ.
func everyType() amqp.Table {
	return amqp.Table{
		"bool": true, "int8": int8(-8), "uint8": uint8(8), "int16": int16(-16), "uint16": uint16(16), "int32": int32(-32), "uint32": uint32(32),
		"int64": int64(-64), "float32": float32(0.5), "float64": -0.25, "decimal": amqp.Decimal{Scale: 2, Value: 1999}, "text": "é \x00", "bytes": []byte{0, 0xff},
		"time": time.Unix(1_700_000_000, 0), "nothing": nil, "list": []any{nil, []byte{1}, amqp.Table{"n": uint16(1)}, []any(nil)}, "table": amqp.Table{"t": amqp.Table{}},
		"very long text": strings.Repeat("x", 70_000),
	}
}

// Catches: rounds through a wait queue that the broker takes for a loop and ends by dropping the message (the message brings a history that looks like one), attempts that are not
// counted there, an expiration that acts or is lost on the way, headers whose type changes or cannot be sent.
func TestDeadLetterAfterRoundsThroughAWaitQueue(t *testing.T) {
	t.Parallel()
	const attempts = 6
	d := fixture.NewDeployment(t, fixture.AfterWarmUp(fixture.Always(testkit.Action{Status: http.StatusInternalServerError})))
	d.Defaults = fixture.Retry500
	// The queue's own way out leads nowhere: what takes it is lost in silence.
	d.Queue += ".own"
	d.Dead = d.Queue + ".dead"
	d.Declare(d.Dead)
	d.Must(d.Client.DeclareQuorum(d.Queue, amqp.Table{"x-dead-letter-exchange": d.Queue + ".missing"}))
	exchange := d.Queue + ".exchange"
	d.Must(d.Client.DeclareExchange(exchange, "topic"))
	d.Must(d.Client.Bind(d.Queue, "order.#", exchange))
	m := fixture.Message("a")
	m.Expiration, m.UserId, m.Priority, m.CorrelationId, m.ReplyTo, m.Type, m.AppId = "600000", "guest", 3, "c", "r", "order.created", "shop"
	m.Timestamp = time.Unix(1_700_000_000, 0)
	m.Headers = everyType()
	step := d.Queue + ".wait.1s"
	m.Headers["CC"] = []any{"nowhere"}
	m.Headers["x-death"] = []any{
		amqp.Table{"queue": d.Queue, "reason": "expired", "count": int64(1), "exchange": "", "routing-keys": []any{d.Queue}, "time": time.Unix(1, 0)},
		amqp.Table{"queue": step, "reason": "expired", "count": int64(1), "exchange": "", "routing-keys": []any{step}, "time": time.Unix(1, 0)},
	}
	r := d.Start(fixture.Env{"RETRY_HOLD": "200ms", "RETRY_BACKOFF": "1s", "RETRY_MAX_ATTEMPTS": fmt.Sprint(attempts)})
	r.WarmUp()
	d.Must(d.Client.Publish(d.Ctx, testkit.Message{Exchange: exchange, RoutingKey: "order.created", Publishing: m}))
	l := d.DeadLetter("a", "attempts-exhausted")
	r.WaitMetric(`rabbitonce_deliveries_total{outcome="parked",queue="{queue}"}`, attempts-1)
	d.Settled()
	inTurn(d, "a", attempts)
	d.WantDetails(l, map[string]any{
		"attempts": int64(attempts), "status": int64(500), "queue": d.Queue, "exchange": exchange, "routing-key": "order.created",
		"expiration": "600000", "user-id": "guest", "cc": []any{"nowhere"},
	})
	for name := range l.Headers {
		if strings.HasPrefix(name, "x-rabbitonce-") {
			delete(l.Headers, name)
		}
	}
	headers := everyType()
	headers["x-death"] = m.Headers["x-death"] // what it brought, and no more
	m.Headers, m.Expiration, m.UserId = headers, "", ""
	must.Equal(t, "the dead letter", m, fixture.PublishingOf(l))
}

// inTurn wants n attempts of an ID, numbered from 1, each with the exchange and routing key that the message was published with.
func inTurn(d *fixture.Deployment, id string, n int) {
	d.Helper()
	for i, e := range d.Posts(id, n) {
		if e.Attempt != fmt.Sprint(i+1) || e.Header.Get("RabbitMQ-Routing-Key") != "order.created" || e.Header.Get("RabbitMQ-Header-int32") != "-32" {
			d.Errorf("POST %d says attempt %s, routing key %q, header %q", i+1, e.Attempt, e.Header.Get("RabbitMQ-Routing-Key"), e.Header.Get("RabbitMQ-Header-int32"))
		}
	}
}

// Catches: a message lost with its source queue, although it was in its wait queue. The broker's own worker, which moves it, tries again after a time of its own (three minutes by
// default, here five seconds).
func TestWaitQueueKeepsAMessageWhileItsSourceQueueIsMissing(t *testing.T) {
	t.Parallel()
	d := fixture.NewDeployment(t, fixture.Always(testkit.Action{Status: http.StatusInternalServerError}))
	d.Defaults = fixture.Retry500
	// The worker reads it when the wait queue is declared. What others declare meanwhile does no harm.
	d.Ctl("eval", "application:set_env(rabbit, dead_letter_worker_publisher_confirm_timeout, 5000).")
	r := d.Start(fixture.Env{"RETRY_HOLD": "200ms", "RETRY_BACKOFF": "5s", "RETRY_MAX_ATTEMPTS": "100"})
	d.Publish("a")
	r.WaitSettled("parked", 1)
	d.Must(d.Client.Delete(d.Queue))
	d.Service.Behave(nil)
	d.Ctl("eval", "application:set_env(rabbit, dead_letter_worker_publisher_confirm_timeout, 180000).")
	r.WaitMissing("queue")
	d.Outage(6 * time.Second) // it is due, and has nowhere to go
	d.Declare(d.Queue)
	back := time.Now()
	d.Answered("a")
	t.Logf("it was back %v after its queue", time.Since(back))
	d.Settled()
	wantNumbered(d, "a")
	d.NoDeadLetters()
}
