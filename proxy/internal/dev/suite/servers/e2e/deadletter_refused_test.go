//go:build e2e

package e2e

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/internal/dev/kit/fixture"
	"rabbitonce/proxy/internal/dev/kit/must"
	"rabbitonce/proxy/internal/dev/kit/testkit"
)

const refusalAnswer = `{"error":"customer 77 is unknown"}`

// newRefusingStand has a service that rejects IDs beginning with "bad", and a dead-letter queue that one message fills.
func newRefusingStand(t *testing.T) *stand {
	s := newStand(t, fixture.ForPrefix("bad", testkit.Action{Status: http.StatusUnprocessableEntity, Body: []byte(refusalAnswer)}))
	const room = 1000
	s.redeclare(s.Dead, s.Client.DeclareClassic, amqp.Table{"x-max-length-bytes": int32(room), "x-overflow": "reject-publish"})
	s.Must(s.Client.PublishTo(s.Ctx, s.Dead, amqp.Publishing{Body: make([]byte, room)}))
	return s
}

// makeRoom removes that message. Deleting the queue would not do: the broker confirms and drops what is on its way there.
func (s *stand) makeRoom() {
	s.Helper()
	s.Take(s.Dead, 1)
}

// Catches: good messages stuck behind dead letters that the broker refuses; a refused message that is lost, is sent again,
// or whose dead letter has forgotten the response.
func TestNoLossBehindRefusedLetters(t *testing.T) {
	t.Parallel()
	s := newRefusingStand(t)
	bad, good := fixture.IDs("bad", 18), fixture.IDs("good", 5)
	s.Publish(slices.Concat(bad, []string{""}, good)...)
	r := s.start(env{"RETRY_HOLD": "200ms", "RETRY_BACKOFF": "1s", "PREFETCH": "16"})
	s.Answered(good...)
	r.WaitMissing("length limit")
	r.WaitMetric(`rabbitonce_deliveries_total{outcome="parked",queue="{queue}"}`, float64(len(bad)-8))
	s.makeRoom()
	s.Until("every dead letter arrives", func() (bool, error) {
		n, _, err := s.Client.Depth(s.Dead)
		return n > len(bad), fmt.Errorf("%d dead letters, %w", n, err)
	})
	s.Settled()
	letters := s.DeadLetters(len(bad) + 1)
	for _, l := range letters {
		if l.MessageId != "" {
			s.Posts(l.MessageId, 1)
			s.story(l, map[string]any{"reason": "rejected", "attempts": int64(1), "status": int64(422), "response": refusalAnswer})
		}
		for name := range l.Headers {
			if strings.Contains(name, "parked") {
				t.Errorf("the dead letter of %q has the header %s", l.MessageId, name)
			}
		}
	}
	must.Equal(t, "dead letters", slices.Sorted(slices.Values(append(bad, ""))), sortedIDs(letters))
}

// Catches: an ordered queue that stops at a refused dead letter, or loses its order or a message in getting past it.
func TestNoLossBehindRefusedLettersInOrder(t *testing.T) {
	t.Parallel()
	s := newRefusingStand(t)
	bad, good := fixture.IDs("bad", 18), fixture.IDs("good", 5)
	s.Publish(slices.Concat(bad, good)...)
	r := s.start(orderly("queue"))
	s.Answered(good...)
	r.Terminate()
	s.inOrder(slices.Concat(bad, good))
	kept := map[string]bool{}
	s.Until("every refused message is in a queue", func() (bool, error) {
		for _, queue := range []string{s.Queue + ".wait.30s", s.Queue} {
			for _, m := range s.Drain(queue) {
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
	s.Publish("bad")
	r.waitSettled("parked", 1)
	r.Terminate()
	s.makeRoom()
	old := s.startBinary(released)
	s.Until("the dead letter arrives", func() (bool, error) {
		n, _, err := s.Client.Depth(s.Dead)
		return n > 0, err
	})
	old.Terminate()
	s.Posts("bad", 1)
	s.Service.Behave(nil)
	s.redriveAs(released)
	s.start()
	s.Answered("bad")
}
