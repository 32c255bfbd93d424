package e2e

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/internal/kit/testkit"
)

const refusalAnswer = `{"error":"customer 77 is unknown"}`

// newRefusingStand has a service that rejects IDs beginning with "bad", and a dead-letter queue that one message fills.
func newRefusingStand(t *testing.T) *stand {
	s := newStand(t, func(r testkit.Received) testkit.Action {
		if strings.HasPrefix(r.Key, "bad") {
			return testkit.Action{Status: http.StatusUnprocessableEntity, Body: []byte(refusalAnswer)}
		}
		return testkit.Action{}
	})
	const room = 1000
	s.must(s.client.Delete(s.dead))
	s.must(s.client.DeclareClassic(s.dead, amqp.Table{"x-max-length-bytes": int32(room), "x-overflow": "reject-publish"}))
	s.must(s.client.PublishTo(s.ctx, s.dead, amqp.Publishing{Body: make([]byte, room)}))
	return s
}

// makeRoom removes that message. Deleting the queue would not do: the broker confirms and drops what is on its way there.
func (s *stand) makeRoom() {
	s.t.Helper()
	_, err := s.client.Take(s.ctx, s.dead, 1)
	s.must(err)
}

// Catches: good messages stuck behind dead letters that the broker refuses; a refused message that is lost, is sent again,
// or whose dead letter has forgotten the response.
func TestNoLossBehindRefusedLetters(t *testing.T) {
	t.Parallel()
	s := newRefusingStand(t)
	bad, good := ids("bad", 18), ids("good", 5)
	s.publish(slices.Concat(bad, []string{""}, good)...)
	r := s.start(env{"RETRY_HOLD": "200ms", "RETRY_BACKOFF": "1s", "PREFETCH": "16"})
	s.answered(good...)
	r.waitMissing("length limit")
	r.waitMetric(`rabbitonce_deliveries_total{outcome="parked",queue="{queue}"}`, float64(len(bad)-8))
	s.makeRoom()
	s.eventually("every dead letter arrives", func() (bool, error) {
		n, _, err := s.client.Depth(s.dead)
		return n > len(bad), fmt.Errorf("%d dead letters, %w", n, err)
	})
	s.settled()
	letters := s.letters(len(bad) + 1)
	var got []string
	for _, l := range letters {
		got = append(got, l.MessageId)
		if l.MessageId != "" {
			s.posts(l.MessageId, 1)
			s.story(l, map[string]any{"reason": "rejected", "attempts": int64(1), "status": int64(422), "response": refusalAnswer})
		}
		for name := range l.Headers {
			if strings.Contains(name, "parked") {
				t.Errorf("the dead letter of %q has the header %s", l.MessageId, name)
			}
		}
	}
	if slices.Sort(got); !slices.Equal(got, slices.Sorted(slices.Values(append(bad, "")))) {
		t.Errorf("dead letters of %q", got)
	}
}

// Catches: an ordered queue that stops at a refused dead letter, or loses its order or a message in getting past it.
func TestNoLossBehindRefusedLettersInOrder(t *testing.T) {
	t.Parallel()
	s := newRefusingStand(t)
	bad, good := ids("bad", 18), ids("good", 5)
	s.publish(slices.Concat(bad, good)...)
	r := s.start(orderly("queue"))
	s.answered(good...)
	r.term()
	s.inOrder(slices.Concat(bad, good))
	kept := map[string]bool{}
	s.eventually("every refused message is in a queue", func() (bool, error) {
		for _, queue := range []string{s.queue + ".wait.30s", s.queue} {
			messages, err := s.client.Drain(queue)
			s.must(err)
			for _, m := range messages {
				kept[m.MessageId] = true
			}
		}
		return len(kept) == len(bad), fmt.Errorf("only %v", kept)
	})
}

// rollBackWithRefusedLetters has the older version publish a dead letter that waited in a wait queue, and the newer process its redrive.
func rollBackWithRefusedLetters(t *testing.T, released *testkit.Binary) {
	s := newRefusingStand(t)
	r := s.start(env{"RETRY_HOLD": "200ms", "RETRY_BACKOFF": "1s", "PREFETCH": "1", "FORWARD_CONCURRENCY": "1"})
	s.publish("bad")
	r.waitMetric(`rabbitonce_deliveries_total{outcome="parked",queue="{queue}"}`, 1)
	r.term()
	s.makeRoom()
	old := s.startBinary(released)
	s.eventually("the dead letter arrives", func() (bool, error) {
		n, _, err := s.client.Depth(s.dead)
		return n > 0, err
	})
	old.term()
	s.posts("bad", 1)
	s.service.Behave(nil)
	s.redriveAs(released)
	s.start()
	s.answered("bad")
}
