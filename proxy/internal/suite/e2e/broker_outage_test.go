package e2e

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"rabbitonce/proxy/internal/kit/fixture"
	"rabbitonce/proxy/internal/kit/testkit"
)

// TestBrokerTrouble runs one after another what would disturb the other tests, on a broker of its own.
func TestBrokerTrouble(t *testing.T) {
	t.Parallel()
	broker := ownBroker(t, testkit.BrokerOptions{})
	t.Run("stuck dead-letter queue", func(t *testing.T) { stuckDeadLetterQueue(t, broker) })
	t.Run("message too large", func(t *testing.T) { messageTooLarge(t, broker) })
	t.Run("acknowledgement timeout", func(t *testing.T) { acknowledgementTimeout(t, broker) })
	t.Run("memory alarm", func(t *testing.T) { memoryAlarm(t, broker) })
	t.Run("restart", func(t *testing.T) {
		brokerOutage(t, broker, broker.Restart)
	})
	t.Run("kill", func(t *testing.T) {
		brokerOutage(t, broker, func(ctx context.Context) error { return errors.Join(broker.Kill(), broker.Start(ctx)) })
	})
}

// Catches: a session that does not come back, deliveries of the old session settled on the new one (lost), redelivered ones POSTed
// again although their success is on record, work given up with its session.
func brokerOutage(t *testing.T, broker *testkit.Broker, breakIt func(context.Context) error) {
	down := make(chan struct{})
	var begun atomic.Int64
	s := newStandOn(t, broker, shared.Redis, func(testkit.Received) testkit.Action {
		if begun.Add(1) > 200 { // so that work is left, however long the broker takes to go
			return testkit.Action{Wait: down}
		}
		return testkit.Action{Delay: 50 * time.Millisecond}
	})
	orders := fixture.IDs("order", 400)
	s.Publish(orders...)
	r := s.start(env{"FORWARD_TIMEOUT": "3m"})
	s.InFlight(60)
	broken := make(chan error, 1)
	go func() { broken <- breakIt(s.Ctx) }()
	r.lost()
	close(down)
	s.Must(<-broken)
	s.Redial()
	s.Answered(orders...)
	r.saysNoLetters()
	s.Settled()
	s.Once(orders...)
}

// saysNoLetters wants no dead letter counted. A broker of version 3.10 that was killed may leave an unused quorum queue without a leader,
// so that the dead letters themselves cannot be read.
func (r *replica) saysNoLetters() {
	r.stand.Helper()
	samples, err := r.Metrics(r.stand.Ctx)
	r.stand.Must(err)
	for sample, n := range samples {
		if strings.HasPrefix(sample, "rabbitonce_dead_letters_total") && n > 0 {
			r.stand.Errorf("%s is %v", sample, n)
		}
	}
}

// Catches: dead letters published on the consumers' connection (which blocks acks too), a message acked before its dead letter is published, a
// duplicate POSTed while the dead letter waits, dead letters dropped.
func memoryAlarm(t *testing.T, broker *testkit.Broker) {
	reject, accept := make(chan struct{}), make(chan struct{})
	rejects := fixture.IDs("reject", 5)
	s := newStandOn(t, broker, shared.Redis, func(r testkit.Received) testkit.Action {
		if slices.Contains(rejects, r.Key) {
			return testkit.Action{Wait: reject, Status: 400}
		}
		return testkit.Action{Wait: accept}
	})
	orders := fixture.IDs("order", 40)
	s.start(env{"FORWARD_CONCURRENCY": "60", "PREFETCH": "60", "FORWARD_TIMEOUT": "3m"})
	s.Publish(append(append(slices.Clone(rejects), rejects...), orders...)...) // a copy of each reject
	s.InFlight(len(rejects) + len(orders))
	s.watermark("0.0000001")
	close(reject)
	s.Until("the broker blocks who published", func() (bool, error) {
		out, err := broker.Ctl(s.Ctx, "list_connections", "--no-table-headers", "state")
		return slices.Contains(strings.Fields(out), "blocked"), err
	})
	close(accept)
	s.Answered(orders...)
	s.Until("the orders' acks flow", func() (bool, error) {
		ready, unacknowledged, err := s.Counts()
		return ready+unacknowledged == 2*len(rejects), fmt.Errorf("%d ready, %d unacknowledged, %w", ready, unacknowledged, err)
	})
	s.Outage(2 * time.Second)
	if n := s.left(); n != 2*len(rejects) {
		t.Errorf("%d messages left, want %d: one was acked although its letter cannot be out", n, 2*len(rejects))
	}
	if letters, _, err := s.Client.Depth(s.Dead); err != nil || letters != 0 {
		t.Errorf("%d dead letters, %v: the alarm does not block", letters, err)
	}
	for _, id := range append(rejects, orders...) {
		s.Posts(id, 1)
	}
	s.watermark("0.6")
	letters := s.DeadLetters(len(rejects))
	s.Settled()
	more, err := s.Client.Drain(s.Dead)
	s.Must(err)
	perID := map[string]int{}
	for _, l := range append(letters, more...) {
		perID[l.MessageId]++
	}
	for _, id := range rejects { // a duplicate that arrives after the dead letter counts as a new message
		if perID[id] == 0 {
			t.Errorf("no dead letter of %s", id)
		}
	}
}

// watermark sets the share of memory at which the broker raises its alarm and blocks publishers.
func (s *stand) watermark(share string) {
	s.Helper()
	_, err := s.Broker.Ctl(s.Ctx, "set_vm_memory_high_watermark", share)
	s.Must(err)
}
