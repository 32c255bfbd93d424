//go:build e2e

package broker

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

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/testkit"
)

// TestBrokerTrouble runs one after another what would disturb the other tests, on a broker of its own.
func TestBrokerTrouble(t *testing.T) {
	t.Parallel()
	broker := fixture.StartBroker(t, testkit.BrokerOptions{})
	t.Run("stuck dead-letter queue", func(t *testing.T) { stuckDeadLetterQueue(t, broker) })
	t.Run("message too large", func(t *testing.T) { messageTooLarge(t, broker) })
	t.Run("message too large in other words", func(t *testing.T) { messageTooLargeInOtherWords(t, broker) })
	t.Run("acknowledgement timeout", func(t *testing.T) { acknowledgementTimeout(t, broker) })
	t.Run("memory alarm", func(t *testing.T) { memoryAlarm(t, broker) })
	t.Run("restart", func(t *testing.T) {
		brokerOutage(t, broker, broker.Restart)
	})
	t.Run("kill", func(t *testing.T) {
		brokerOutage(t, broker, func(ctx context.Context) error {
			return errors.Join(broker.SaveDefinitions(ctx), broker.Kill(), broker.Start(ctx))
		})
	})
}

// Catches: a session that does not come back, deliveries of the old session settled on the new one (lost), redelivered ones POSTed
// again although their success is on record, work given up with its session.
func brokerOutage(t *testing.T, broker *testkit.Broker, breakIt func(context.Context) error) {
	down := make(chan struct{})
	var begun atomic.Int64
	d := fixture.NewDeploymentOn(t, broker, fixture.Shared.Redis, func(testkit.Received) testkit.Action {
		if begun.Add(1) > 200 { // so that work is left, however long the broker takes to go
			return testkit.Action{Wait: down}
		}
		return testkit.Action{Delay: 50 * time.Millisecond}
	})
	orders := fixture.IDs("order", 400)
	d.Publish(orders...)
	r := d.Start(fixture.Env{"FORWARD_TIMEOUT": "3m"})
	d.PostsBegun(60)
	broken := make(chan error, 1)
	go func() { broken <- breakIt(d.Ctx) }()
	waitConsumerLost(r)
	close(down)
	d.Must(<-broken)
	d.Redial()
	d.Answered(orders...)
	wantNoDeadLetterCounted(r)
	d.Settled()
	d.Once(orders...)
}

// wantNoDeadLetterCounted wants no dead letter counted. A broker of version 3.10 that was killed may leave an unused quorum queue without a leader,
// so that the dead letters themselves cannot be read.
func wantNoDeadLetterCounted(r *fixture.Replica) {
	r.Deployment.Helper()
	samples, err := r.Metrics(r.Deployment.Ctx)
	r.Deployment.Must(err)
	for sample, n := range samples {
		if strings.HasPrefix(sample, "rabbitonce_dead_letters_total") && n > 0 {
			r.Deployment.Errorf("%s is %v", sample, n)
		}
	}
}

// Catches: dead letters published on the consumers' connection (which blocks acks too), a message acked before its dead letter is published, a
// duplicate POSTed while the dead letter waits, dead letters dropped.
func memoryAlarm(t *testing.T, broker *testkit.Broker) {
	reject, accept := make(chan struct{}), make(chan struct{})
	rejects := fixture.IDs("reject", 5)
	d := fixture.NewDeploymentOn(t, broker, fixture.Shared.Redis, fixture.AfterWarmUp(func(r testkit.Received) testkit.Action {
		if slices.Contains(rejects, r.Key) {
			return testkit.Action{Wait: reject, Status: 400}
		}
		return testkit.Action{Wait: accept}
	}))
	orders := fixture.IDs("order", 40)
	d.Start(fixture.Env{"FORWARD_CONCURRENCY": "60", "PREFETCH": "60", "FORWARD_TIMEOUT": "3m"}).WarmUp()
	d.Publish(append(append(slices.Clone(rejects), rejects...), orders...)...) // a copy of each reject
	d.PostsBegun(1 + len(rejects) + len(orders))
	d.Ctl("set_vm_memory_high_watermark", "0.0000001")
	close(reject)
	d.Until("the broker blocks who published", func() (bool, error) {
		out, err := broker.Ctl(d.Ctx, "list_connections", "--no-table-headers", "state")
		return slices.Contains(strings.Fields(out), "blocked"), err
	})
	close(accept)
	d.Answered(orders...)
	d.Until("the orders' acks flow", func() (bool, error) {
		ready, unacknowledged, err := d.Counts()
		return ready+unacknowledged == 2*len(rejects), fmt.Errorf("%d ready, %d unacknowledged, %w", ready, unacknowledged, err)
	})
	d.Outage(2 * time.Second)
	d.Remain(2 * len(rejects)) // none is acked while its dead letter cannot be published
	d.WantReady(d.Dead, 0)     // the alarm does block
	for _, id := range append(rejects, orders...) {
		d.Posts(id, 1)
	}
	d.Ctl("set_vm_memory_high_watermark", "0.6")
	letters := d.DeadLetters(len(rejects))
	d.Settled()
	dead := fixture.SortedIDs(append(letters, d.Drain(d.Dead)...))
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
	d := fixture.NewDeploymentOn(t, broker, fixture.Shared.Redis, fixture.ForPrefix("slow", testkit.Action{Wait: release}))
	d.Redeclare(d.Queue, d.Client.DeclareQuorum, nil) // 4.3 has no such timeout for classic queues
	// By default the broker checks once a minute. Channels take both values when they are opened.
	d.Ctl("eval", "application:set_env(rabbit, consumer_timeout, 3000), application:set_env(rabbit, channel_tick_interval, 500).")
	r := d.Start(fixture.Env{"FORWARD_CONCURRENCY": "1", "PREFETCH": "4", "FORWARD_TIMEOUT": "3m"})
	r.WaitConsuming()
	d.Publish("slow", "b", "c", "d", "e")
	d.Begun("slow", 1)
	words := []string{"PRECONDITION_FAILED", "timed out", "why=ack-timeout"}
	if !d.CountsReturns() { // nor does such a broker close the channel of a quorum queue
		words = []string{"consumer_timeout", "why=cancelled"}
	}
	waitConsumerLost(r, words...)
	d.Ctl("eval", "application:set_env(rabbit, consumer_timeout, 1800000), application:set_env(rabbit, channel_tick_interval, 60000).")
	close(release)
	d.Answered("slow", "b", "c", "d", "e")
	d.Settled()
	d.Once("slow", "b", "c", "d", "e")
	d.NoDeadLetters()
}

// Catches: a message acknowledged for a copy in a queue that was declared just before. A broker of version 3.10 that is killed within a second of the declaration comes back without a leader for the
// queue, and never hands the copy out, although it had confirmed it.
func TestKilledBrokerKeepsWhatIsInNewQueues(t *testing.T) {
	t.Parallel()
	broker := fixture.StartBroker(t, testkit.BrokerOptions{})
	d := fixture.NewDeploymentOn(t, broker, fixture.Shared.Redis, func(r testkit.Received) testkit.Action {
		switch {
		case r.Key == "bad":
			return testkit.Action{Status: http.StatusBadRequest}
		case r.Number == 1:
			return testkit.Action{Status: http.StatusInternalServerError}
		}
		return testkit.Action{}
	})
	d.Must(d.Client.Delete(d.Dead))
	r := d.Start(fixture.Retry500, fixture.Env{"RETRY_HOLD": "200ms", "RETRY_BACKOFF": "1s"})
	d.Publish("bad", "later")
	r.WaitLog("settled", "id", "bad", "fate", "dead_letter")
	r.WaitLog("settled", "id", "later", "fate", "parked")
	d.Must(errors.Join(broker.Kill(), broker.Start(d.Ctx)))
	d.Redial()
	d.DeadLetter("bad", "rejected")
	d.Answered("later")
}
