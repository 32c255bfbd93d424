package faults

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/faults/check"
	"rabbitonce/proxy/test/kit/testkit"
)

// mix adds special queues to a run. With ordering and autoDelete, there is one queue of each combination.
type mix struct {
	ordering   bool // ORDERING by key, with a single active consumer
	autoDelete bool
	jobs       bool // three more queues, with long work
	listings   bool // of dead letters
	pauses     bool // of all replicas
	search     bool // in place of the lookup, except for long work
	searchSQL  bool // that search is a query in the service's database
	login      bool // with sessions that expire and are revoked

	ttl          time.Duration // of the messages in each source queue; 0: none
	zeroPriority bool          // of every message

	steadyClock bool // no replica's clock jumps

	batch         int // FORWARD_BATCH of the queues that allow it
	deliveryLimit int // of a policy on all queues; 0: no policy
}

func (m mix) queues() []string {
	if m.jobs {
		return slices.Concat(queueNames, jobQueueNames)
	}
	return queueNames
}

func (m mix) isOrdered(queue string) bool {
	return m.ordering && (queue == deadQueue || queue == lookupQueue)
}

func (m mix) searches(queue string) bool { return m.search && queue == lookupQueue }

func (m mix) isAutoDelete(queue string) bool {
	return m.autoDelete && (queue == deadQueue || queue == retryQueue)
}

func (m mix) settings() map[string]string {
	env := map[string]string{}
	for _, queue := range queueNames {
		prefix := "QUEUE_" + strings.ToUpper(queue) + "_"
		if m.batch > 0 && queue != deadQueue && !m.searches(queue) {
			env[prefix+"FORWARD_BATCH"], env[prefix+"PREFETCH"] = fmt.Sprint(m.batch), fmt.Sprint(max(2*m.batch, 40))
		}
		if m.isOrdered(queue) {
			env[prefix+"FORWARD_ON_UNKNOWN"] = string(queueOf(queue).Policy) // ORDERING refuses the default
			env[prefix+"ORDERING"] = "key:correlation-id"
			env[prefix+"PREFETCH"], env[prefix+"FORWARD_CONCURRENCY"] = "200", "36" // one replica does the work of all
		}
	}
	return env
}

func (m mix) declareSource(server *testkit.Broker, client *testkit.Client, queue string) error {
	arguments := amqp.Table{}
	if m.ttl > 0 {
		arguments["x-message-ttl"] = m.ttl.Milliseconds()
	}
	if m.isOrdered(queue) {
		arguments["x-single-active-consumer"] = true
	}
	if m.isAutoDelete(queue) {
		return client.DeclareAutoDelete(queue, arguments)
	}
	if !m.isOrdered(queue) {
		return client.DeclareSource(queue, arguments)
	}
	version, err := server.Version()
	if err != nil {
		return err
	}
	if !strings.HasPrefix(version, "RabbitMQ 3.") { // as docs/4-options/ordering.md requires
		arguments["x-delivery-limit"] = -1
	}
	return client.DeclareQuorum(queue, arguments)
}

// drain takes what is left in a queue. One with a single active consumer can only be counted: it may refuse basic.get.
func (m mix) drain(client *testkit.Client, queue string) ([]amqp.Delivery, error) {
	if !m.isOrdered(queue) {
		return client.Drain(queue)
	}
	ready, _, err := client.Depth(queue)
	if ready > 0 {
		return nil, fmt.Errorf("%d messages are left in the ordered queue %s", ready, queue)
	}
	return nil, err
}

func (s *stage) awaitConsumers() error {
	ctx, cancel := context.WithTimeout(context.Background(), settling)
	defer cancel()
	for _, r := range s.replicas {
		for !r.idle(ctx, queueNames) {
			if ctx.Err() != nil {
				return fmt.Errorf("%s does not consume: %s", r.process(), r.current().Logs.Tail(10))
			}
			time.Sleep(100 * time.Millisecond)
		}
	}
	return nil
}

// lanes adds the listings and pauses. It leaves out the faults that end all connections to the broker at once, which no auto-delete queue survives.
func (m mix) lanes() []lane {
	all := lanes()
	for i, l := range all {
		if m.autoDelete && !l.each {
			all[i].kinds = slices.DeleteFunc(l.kinds, func(k kind) bool { return k.part == check.PartBroker && k.name != "memory alarm" })
		}
		if m.steadyClock {
			all[i].kinds = slices.DeleteFunc(all[i].kinds, func(k kind) bool { return k.name == clockJump })
		}
	}
	if m.listings {
		all = append(all, listingLane())
	}
	if m.pauses {
		all = append(all, pauseLane("all replicas paused", queueNames))
	}
	if m.pauses && m.jobs {
		all = append(all, pauseLane("long work paused", jobQueueNames))
	}
	return all
}

// sparesLastReplica keeps one replica connected to the broker, for the same reason.
func (m mix) sparesLastReplica(k kind) bool { return m.autoDelete && k.part == check.PartBroker }
