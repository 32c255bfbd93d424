package e2e

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/internal/kit/testkit"
)

// Catches: a retry that returns from its wait queue without its priority, and so behind the whole backlog.
func TestNoLossOfPriorityInAWaitQueue(t *testing.T) {
	t.Parallel()
	published, returned := make(chan struct{}), make(chan struct{})
	s := newStand(t, func(r testkit.Received) testkit.Action {
		switch {
		case r.Key == "urgent" && r.Number == 1:
			return answerAfter(published, func(testkit.Received) testkit.Action {
				return testkit.Action{Status: http.StatusInternalServerError}
			})(r)
		case r.Key == "backlog-0":
			return answerAfter(returned, func(testkit.Received) testkit.Action { return testkit.Action{} })(r)
		}
		return testkit.Action{}
	})
	s.must(s.client.Delete(s.queue))
	s.must(s.client.DeclareClassic(s.queue, amqp.Table{"x-max-priority": 9}))
	urgent, backlog := message("urgent"), ids("backlog", 20)
	urgent.Priority = 9
	s.must(s.client.PublishTo(s.ctx, s.queue, urgent))
	s.start(env{"RETRY_HOLD": "200ms", "RETRY_BACKOFF": "2s", "PREFETCH": "1", "FORWARD_CONCURRENCY": "1", "FORWARD_TIMEOUT": "2m"})
	s.begun("urgent", 1)
	s.publish(backlog...)
	close(published)
	s.eventually("the retry is back in its queue, or is being sent", func() (bool, error) {
		blocking := len(s.service.Journal.ByKey("backlog-0")) > 0
		ready, _, err := s.client.Depth(s.queue)
		return blocking && (ready == len(backlog) || len(s.service.Journal.ByKey("urgent")) > 1), err
	})
	close(returned)
	s.answered(append(backlog, "urgent")...)

	version, err := s.broker.Version()
	s.must(err)
	retry, number := s.posts("urgent", 2)[1], broker.VersionNumber(strings.TrimPrefix(version, "RabbitMQ "))
	if keeps := number < 400 || number > 402; keeps && retry.Began.After(s.posts("backlog-1", 1)[0].Began) {
		t.Errorf("on %s the retry waited behind the backlog", version)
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
		m := message(id)
		m.Headers = amqp.Table{}
		for i := range 8188 {
			m.Headers[fmt.Sprint("h", i)] = true
		}
		s.must(s.client.PublishTo(s.ctx, s.queue, m))
	}
	replica := s.start(env{"RETRY_HOLD": "200ms", "RETRY_BACKOFF": "1s"})
	s.answered("retried")
	replica.waitMetric(`rabbitonce_deliveries_total{outcome="dead_letter",queue="{queue}"}`, 1)
	s.putBack(1)
	s.answeredBy("rejected", 2)
	s.settled()
	s.noLetters()
}
