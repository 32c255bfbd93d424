package e2e

import (
	"testing"
	"time"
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
