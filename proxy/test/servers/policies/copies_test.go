//go:build e2e

package policies

import (
	"fmt"
	"net/http"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/testkit"
)

// Catches: a retry that returns from its wait queue without its priority, and so behind the whole backlog.
func TestARetryKeepsItsPriority(t *testing.T) {
	t.Parallel()
	published, returned := make(chan struct{}), make(chan struct{})
	d := fixture.NewDeployment(t, func(r testkit.Received) testkit.Action {
		switch {
		case r.Key == "urgent" && r.Number == 1:
			return testkit.Action{Wait: published, Status: http.StatusInternalServerError}
		case r.Key == "backlog-0":
			return testkit.Action{Wait: returned}
		}
		return testkit.Action{}
	})
	d.Defaults = fixture.Retry500
	d.Redeclare(d.Queue, d.Client.DeclareClassic, amqp.Table{"x-max-priority": 9})
	urgent, backlog := fixture.Message("urgent"), fixture.IDs("backlog", 20)
	urgent.Priority = 9
	d.Must(d.Client.PublishTo(d.Ctx, d.Queue, urgent))
	d.Start(fixture.Env{"RETRY_HOLD": "200ms", "RETRY_BACKOFF": "2s", "PREFETCH": "1", "FORWARD_CONCURRENCY": "1", "FORWARD_TIMEOUT": "2m"})
	d.Begun("urgent", 1)
	d.Publish(backlog...)
	close(published)
	d.Until("the retry is back in its queue, or is being sent", func() (bool, error) {
		blocking := len(d.Service.Journal.ByKey("backlog-0")) > 0
		ready, _, err := d.Client.Depth(d.Queue)
		return blocking && (ready == len(backlog) || len(d.Service.Journal.ByKey("urgent")) > 1), err
	})
	close(returned)
	d.Answered(append(backlog, "urgent")...)

	retry := d.Posts("urgent", 2)[1]
	if version := fixture.BrokerVersion(t); (version < 400 || version > 402) && retry.Began.After(d.Posts("backlog-1", 1)[0].Began) {
		t.Errorf("on version %d the retry waited behind the backlog", version)
	}
	if got := retry.Header.Get("RabbitMQ-Priority"); got != "9" {
		t.Errorf("the retry has the priority %q", got)
	}
}

// Catches: a copy in a wait or dead-letter queue with more headers than the AMQP library decodes, which stops its queue.
func TestCopiesTakeThousandsOfHeaders(t *testing.T) {
	t.Parallel()
	d := fixture.NewDeployment(t, func(r testkit.Received) testkit.Action {
		switch {
		case r.Key == "retried" && r.Number == 1:
			return testkit.Action{Status: http.StatusInternalServerError}
		case r.Key == "rejected" && r.Number == 1:
			return testkit.Action{Status: http.StatusUnprocessableEntity}
		}
		return testkit.Action{}
	})
	d.Defaults = fixture.Retry500
	for _, id := range []string{"retried", "rejected"} {
		m := fixture.Message(id)
		m.Headers = amqp.Table{}
		for i := range 8188 {
			m.Headers[fmt.Sprint("h", i)] = true
		}
		d.Must(d.Client.PublishTo(d.Ctx, d.Queue, m))
	}
	replica := d.Start(fixture.Env{"RETRY_HOLD": "200ms", "RETRY_BACKOFF": "1s"})
	d.Answered("retried")
	replica.WaitSettled("dead_letter", 1)
	d.WantPutBack(1)
	d.AnsweredBy("rejected", 2)
	d.Settled()
	d.NoDeadLetters()
}
