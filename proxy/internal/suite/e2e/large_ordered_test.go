package e2e

import (
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
)

// Catches: a session that waits behind a set-aside body taken for a forgotten consumer, which returns all it holds again and again.
func TestBlockedOrderedSessionReturnsNothing(t *testing.T) {
	t.Parallel()
	s := newStand(t, nil)
	s.publishLarge(s.queue, 13*mib, "huge")
	s.publish(ids("small", 8)...)
	r := s.start(env{"GOMEMLIMIT": "24MiB", "ORDERING": "queue", "PREFETCH": "4"})
	r.waitMetric(`rabbitonce_set_aside{queue="{queue}"}`, 1)
	s.outage(14 * time.Second) // an idle session has looked at its queue twice after 12 s
	r.undisturbed(s.queue)
}

// Catches: a queue deleted with its only consumer, when that is replaced to fetch a body again.
func TestOrderedAutoDeleteQueueOutlivesLargeBodies(t *testing.T) {
	t.Parallel()
	s := newStand(t, slowly)
	s.redeclare(s.queue, s.client.DeclareAutoDelete, nil)
	large := ids("large", 3)
	s.publishLarge(s.queue, 7*mib, large...)
	s.start(env{"GOMEMLIMIT": "24MiB", "ORDERING": "queue", "PREFETCH": "4"})
	s.postedWhole(7*mib, large...)
}

// Catches: messages that are returned with each large body before them, until the broker drops them.
func TestOrderedLargeBodiesStopBeforeTheDeliveryLimit(t *testing.T) {
	s := newStand(t, slowly)
	s.rename("run")
	s.redeclare(s.queue, s.client.DeclareQuorum, amqp.Table{"x-delivery-limit": int32(4)})
	large := ids("large", 8)
	s.publishLarge(s.queue, 7*mib, large...)
	settings := env{"ORDERING": "queue", "PREFETCH": "8"}
	r := s.start(settings, env{"GOMEMLIMIT": "24MiB"})
	r.waitMissing("stopped before the delivery limit of 4")
	r.term()
	s.start(settings)
	s.postedWhole(7*mib, large...)
	s.inOrder(large)
}
