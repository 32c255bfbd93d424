//go:build e2e

package e2e

import (
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/internal/dev/kit/fixture"
)

// Catches: a check for a queue made on the channel that consumes: its failure would end the consumer. And a queue refused because it has other properties
// than one that rabbitonce would declare.
func TestQueuesAreTakenAsTheyAre(t *testing.T) {
	t.Parallel()
	s := newStand(t, nil)
	missing := s.Queue + ".missing"
	r := s.start(env{"QUEUES": s.Queue + "," + missing})
	r.WaitStatus("consuming one of two queues", func(st fixture.Status) bool {
		return len(st.Missing) == 1 && holdsAll(st.Missing[0], []string{missing, "NOT_FOUND"})
	})
	orders := fixture.IDs("order", 200)
	s.Publish(orders...)
	s.Answered(orders...)
	channel, _ := s.channel()
	_, err := channel.QueueDeclare(missing, true, true, false, false, amqp.Table{"x-max-priority": 5, "x-message-ttl": 600_000, "x-max-length": 1000})
	s.Must(err)
	s.Must(s.Client.PublishTo(s.Ctx, missing, fixture.Message("other")))
	s.Answered("other")
	r.undisturbed(s.Queue)
	s.Settled()
	s.Once(append(orders, "other")...)
}

// Catches: a queue in exclusive use by another client not waited for, or not explained.
func TestQueueHeldByAnother(t *testing.T) {
	t.Parallel()
	t.Run("exclusive consumer", func(t *testing.T) {
		t.Parallel()
		s := newStand(t, nil)
		s.redeclare(s.Queue, s.Client.DeclareClassic, nil) // RabbitMQ 3.10 ignores exclusive consumption on quorum queues
		other, err := s.Client.Hold(s.Ctx, s.Queue, 0, true)
		s.Must(err)
		t.Cleanup(func() { s.Must(other.Release()) })
		s.leavesQueue(func() { s.Must(other.Release()) }, "ACCESS_REFUSED", "exclusive use", "the other consumer releases the queue")
	})
	t.Run("exclusive queue", func(t *testing.T) {
		t.Parallel()
		s := newStand(t, nil)
		s.Must(s.Client.Delete(s.Queue))
		channel, end := s.channel()
		_, err := channel.QueueDeclare(s.Queue, false, false, true, false, nil)
		s.Must(err)
		s.leavesQueue(func() {
			end() // and the queue goes with its owner
			s.Until("the queue is gone", func() (bool, error) {
				exists, err := s.Client.Exists(s.Queue)
				return !exists, err
			})
			s.Declare(s.Queue)
		}, "RESOURCE_LOCKED", "exclusive", "the other consumer releases the queue")
	})
}

func (s *stand) leavesQueue(leave func(), words ...string) {
	s.Helper()
	r := s.start()
	r.without(words...)
	leave()
	r.WaitConsuming()
	s.Publish("a")
	s.Answered("a")
	s.Settled()
	s.Once("a")
}
