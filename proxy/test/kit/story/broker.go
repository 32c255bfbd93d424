package story

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/fakebroker"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/world"
)

// WithManagement is the setting with which replicas read the broker's policies.
const WithManagement = "RABBITMQ_MANAGEMENT_URL=http://" + world.ManagementAddress

// Definition holds the keys of a policy, or any other JSON object.
type Definition = map[string]any

// SetPolicy gives the default queue a policy.
func SetPolicy(w *world.World, definition Definition) {
	w.Broker.SetPolicy(fakebroker.Policy{Name: "p", Pattern: "^" + world.Queue + "$", Definition: definition})
}

// WithSingleActiveConsumer has a queue that delivers to one consumer at a time.
func WithSingleActiveConsumer(settings ...string) world.Options {
	return world.Options{Arguments: amqp.Table{"x-single-active-consumer": true}, Environ: settings}
}

// WithConnectionLimit has a broker that refuses connections beyond a limit.
func WithConnectionLimit(limit int, settings ...string) world.Options {
	return world.Options{Environ: settings, Broker: fakebroker.Options{MaxConnections: limit}}
}

// ExpiringAfter returns the arguments of a queue with a message TTL.
func ExpiringAfter(ttl time.Duration) amqp.Table {
	return amqp.Table{"x-message-ttl": ttl.Milliseconds()}
}

// Partitions are the ways in which a node behaves without a majority.
var Partitions = map[string]fakebroker.Partition{
	"follower": {Nacks: true},
	"leader":   {WasLeader: true},
	"mute":     {Mute: true},
}

// ConfirmDelay is how long the broker takes to confirm what clients publish from now on.
type ConfirmDelay struct{ nanoseconds atomic.Int64 }

// Set changes the delay.
func (d *ConfirmDelay) Set(delay time.Duration) { d.nanoseconds.Store(int64(delay)) }

// Options returns a world whose broker follows the delay.
func (d *ConfirmDelay) Options() world.Options {
	return world.Options{Broker: fakebroker.Options{CommitTime: func() time.Duration { return time.Duration(d.nanoseconds.Load()) }}}
}

// BlockDeadLetterQueue makes the dead-letter queue refuse everything, until the function is called.
func BlockDeadLetterQueue(w *world.World) (makeRoom func()) {
	w.Declare(world.DeadLetterQueue, amqp.Table{"x-queue-type": "classic"})
	full := Definition{"max-length": 0, "overflow": "reject-publish"}
	w.Broker.SetPolicy(fakebroker.Policy{Name: "full", Pattern: `\.dead$`, Definition: full})
	return func() { w.Broker.ClearPolicy("full", false) }
}

// SpoilWaitQueue declares a wait queue that dead-letters nowhere, so that no replica may use it until the function is called.
func SpoilWaitQueue(w *world.World, name string) (remove func()) {
	w.Declare(name, amqp.Table{"x-message-ttl": int64(1000)})
	return func() { w.Broker.Delete(name) }
}

// DeclareAutoDelete replaces queues by auto-delete ones.
func DeclareAutoDelete(t *testing.T, w *world.World, arguments amqp.Table, queues ...string) {
	t.Helper()
	channel, hangUp := DialAsAnotherClient(t, w)
	defer hangUp()
	for _, queue := range queues {
		w.Broker.Delete(queue)
		_, err := channel.QueueDeclare(queue, true, true, false, false, arguments)
		must.Succeed(t, err)
	}
}

// IDsInQueue returns the IDs of a queue's messages, in their order.
func IDsInQueue(w *world.World, queue string) (ids []string) {
	for _, m := range w.Broker.Messages(queue) {
		ids = append(ids, m.ID)
	}
	return ids
}

// MostReturns is the highest delivery count that the service has seen.
func MostReturns(w *world.World) (most int) {
	for _, r := range w.Requests() {
		var count int
		_, _ = fmt.Sscan(r.Header.Get("RabbitMQ-Header-X-Delivery-Count"), &count) //nolint:errcheck // a first delivery has no count
		most = max(most, count)
	}
	return most
}
