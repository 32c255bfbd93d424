//go:build e2e

package e2e

import (
	"testing"

	"rabbitonce/proxy/internal/dev/kit/fixture"
	"rabbitonce/proxy/internal/dev/kit/testkit"
)

// Catches: acks of a drain that the channel holds back for a slow quorum queue, and drops when it closes.
func TestNoLossOfAcksInADrain(t *testing.T) {
	t.Parallel()
	first, others := make(chan struct{}), make(chan struct{})
	all := fixture.IDs("a", 80)
	s := newStand(t, func(r testkit.Received) testkit.Action {
		if r.Key == all[0] { // while it is open, the others need an ack each
			return testkit.Action{Wait: first}
		}
		return testkit.Action{Wait: others}
	})
	s.redeclare(s.Queue, s.Client.DeclareQuorum, nil)
	r := s.start(env{"PREFETCH": "100", "FORWARD_CONCURRENCY": "100", "FORWARD_TIMEOUT": "2m", "SHUTDOWN_GRACE": "150s"})
	s.Publish(all...)
	s.PostsBegun(len(all))
	s.Must(r.Term())
	r.WaitLog("draining")
	s.Until("the consumer is cancelled", func() (bool, error) {
		s.Publish("later") // goes back to the queue, or stays there
		ready, _, err := s.Client.Depth(s.Queue)
		return ready > 0, err
	})
	s.suspend(s.Queue)
	close(others)
	r.WaitMetric(`rabbitonce_deliveries_total{outcome="done",queue="{queue}"}`, float64(len(all)-1))
	close(first)
	r.Exits(0)
	s.resume(s.Queue)
	s.waitConsumers(s.Queue, 0)
	for _, m := range s.Drain(s.Queue) {
		if m.MessageId != "later" {
			t.Fatalf("%s was done, and is back in the queue", m.MessageId)
		}
	}
}
