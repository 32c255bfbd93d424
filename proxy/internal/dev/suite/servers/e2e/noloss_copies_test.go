//go:build e2e

package e2e

import (
	"fmt"
	"net/http"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/internal/dev/kit/fixture"
	"rabbitonce/proxy/internal/dev/kit/testkit"
)

// Catches: a retry that returns from its wait queue without its priority, and so behind the whole backlog.
func TestNoLossOfPriorityInAWaitQueue(t *testing.T) {
	t.Parallel()
	published, returned := make(chan struct{}), make(chan struct{})
	s := newStand(t, func(r testkit.Received) testkit.Action {
		switch {
		case r.Key == "urgent" && r.Number == 1:
			return testkit.Action{Wait: published, Status: http.StatusInternalServerError}
		case r.Key == "backlog-0":
			return testkit.Action{Wait: returned}
		}
		return testkit.Action{}
	})
	s.redeclare(s.Queue, s.Client.DeclareClassic, amqp.Table{"x-max-priority": 9})
	urgent, backlog := fixture.Message("urgent"), fixture.IDs("backlog", 20)
	urgent.Priority = 9
	s.Must(s.Client.PublishTo(s.Ctx, s.Queue, urgent))
	s.start(env{"RETRY_HOLD": "200ms", "RETRY_BACKOFF": "2s", "PREFETCH": "1", "FORWARD_CONCURRENCY": "1", "FORWARD_TIMEOUT": "2m"})
	s.Begun("urgent", 1)
	s.Publish(backlog...)
	close(published)
	s.Until("the retry is back in its queue, or is being sent", func() (bool, error) {
		blocking := len(s.Service.Journal.ByKey("backlog-0")) > 0
		ready, _, err := s.Client.Depth(s.Queue)
		return blocking && (ready == len(backlog) || len(s.Service.Journal.ByKey("urgent")) > 1), err
	})
	close(returned)
	s.Answered(append(backlog, "urgent")...)

	retry := s.Posts("urgent", 2)[1]
	if version := brokerVersion(t); (version < 400 || version > 402) && retry.Began.After(s.Posts("backlog-1", 1)[0].Began) {
		t.Errorf("on version %d the retry waited behind the backlog", version)
	}
	if got := retry.Header.Get("RabbitMQ-Priority"); got != "9" {
		t.Errorf("the retry has the priority %q", got)
	}
}

// Catches: a copy in a wait or dead-letter queue with more headers than the AMQP library decodes, which stops its queue.
func TestNoLossWithThousandsOfHeaders(t *testing.T) {
	t.Parallel()
	s := newStand(t, func(r testkit.Received) testkit.Action {
		switch {
		case r.Key == "retried" && r.Number == 1:
			return testkit.Action{Status: http.StatusInternalServerError}
		case r.Key == "rejected" && r.Number == 1:
			return testkit.Action{Status: http.StatusUnprocessableEntity}
		}
		return testkit.Action{}
	})
	for _, id := range []string{"retried", "rejected"} {
		m := fixture.Message(id)
		m.Headers = amqp.Table{}
		for i := range 8188 {
			m.Headers[fmt.Sprint("h", i)] = true
		}
		s.Must(s.Client.PublishTo(s.Ctx, s.Queue, m))
	}
	replica := s.start(env{"RETRY_HOLD": "200ms", "RETRY_BACKOFF": "1s"})
	s.Answered("retried")
	replica.waitSettled("dead_letter", 1)
	s.putBack(1)
	s.AnsweredBy("rejected", 2)
	s.Settled()
	s.NoDeadLetters()
}
