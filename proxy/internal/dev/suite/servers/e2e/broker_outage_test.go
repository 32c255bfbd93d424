//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"rabbitonce/proxy/internal/dev/kit/fixture"
	"rabbitonce/proxy/internal/dev/kit/testkit"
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
		brokerOutage(t, broker, func(ctx context.Context) error {
			return errors.Join(broker.SaveQueues(ctx), broker.Kill(), broker.Start(ctx))
		})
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
	s.PostsBegun(60)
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
	s.PostsBegun(len(rejects) + len(orders))
	s.ctl("set_vm_memory_high_watermark", "0.0000001")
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
	s.Remain(2 * len(rejects)) // none is acked while its dead letter cannot be published
	s.WantReady(s.Dead, 0)     // the alarm does block
	for _, id := range append(rejects, orders...) {
		s.Posts(id, 1)
	}
	s.ctl("set_vm_memory_high_watermark", "0.6")
	letters := s.DeadLetters(len(rejects))
	s.Settled()
	dead := sortedIDs(append(letters, s.Drain(s.Dead)...))
	for _, id := range rejects { // a duplicate that arrives after the dead letter counts as a new message
		if !slices.Contains(dead, id) {
			t.Errorf("no dead letter of %s", id)
		}
	}
}

// Catches: a consumer that is not started again when the broker has taken its channel, a success that comes after that forgotten, messages that waited
// for their turn counted as attempted.
func acknowledgementTimeout(t *testing.T, broker *testkit.Broker) {
	release := make(chan struct{})
	s := newStandOn(t, broker, shared.Redis, fixture.ForPrefix("slow", testkit.Action{Wait: release}))
	s.redeclare(s.Queue, s.Client.DeclareQuorum, nil) // 4.3 has no such timeout for classic queues
	// By default the broker checks once a minute. Channels take both values when they are opened.
	s.ctl("eval", "application:set_env(rabbit, consumer_timeout, 3000), application:set_env(rabbit, channel_tick_interval, 500).")
	r := s.start(env{"FORWARD_CONCURRENCY": "1", "PREFETCH": "4", "FORWARD_TIMEOUT": "3m"})
	r.WaitConsuming()
	s.Publish("slow", "b", "c", "d", "e")
	s.Begun("slow", 1)
	words := []string{"PRECONDITION_FAILED", "timed out", "why=ack-timeout"}
	if !s.countsReturns() { // nor does such a broker close the channel of a quorum queue
		words = []string{"consumer_timeout", "why=cancelled"}
	}
	r.lost(words...)
	s.ctl("eval", "application:set_env(rabbit, consumer_timeout, 1800000), application:set_env(rabbit, channel_tick_interval, 60000).")
	close(release)
	s.Answered("slow", "b", "c", "d", "e")
	s.Settled()
	s.Once("slow", "b", "c", "d", "e")
	s.NoDeadLetters()
}

// Catches: a message acknowledged for a copy in a queue that was declared just before. A broker of version 3.10 that is killed within a second of the declaration comes back without a leader for the
// queue, and never hands the copy out, although it had confirmed it.
func TestKilledBrokerKeepsWhatIsInNewQueues(t *testing.T) {
	t.Parallel()
	broker := ownBroker(t, testkit.BrokerOptions{})
	s := newStandOn(t, broker, shared.Redis, func(r testkit.Received) testkit.Action {
		switch {
		case r.Key == "bad":
			return testkit.Action{Status: http.StatusBadRequest}
		case r.Number == 1:
			return testkit.Action{Status: http.StatusInternalServerError}
		}
		return testkit.Action{}
	})
	s.Must(s.Client.Delete(s.Dead))
	r := s.start(env{"RETRY_HOLD": "200ms", "RETRY_BACKOFF": "1s"})
	s.Publish("bad", "later")
	r.WaitLog("settled", "id", "bad", "fate", "dead_letter")
	r.WaitLog("settled", "id", "later", "fate", "parked")
	s.Must(errors.Join(broker.Kill(), broker.Start(s.Ctx)))
	s.Redial()
	s.DeadLetter("bad", "rejected")
	s.Answered("later")
}
