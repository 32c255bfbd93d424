package broker

import (
	"context"
	"fmt"
	"maps"
	"time"

	"rabbitonce/proxy/config"
)

// Destination is a queue to publish to.
type Destination struct {
	Queue     string
	Arguments Table // to declare the queue with if it is missing; nil: never declare it
	exact     bool  // an existing queue must have the same arguments
	unlimited bool  // turn off the broker's default delivery limit
}

// DeadLetterQueue is a queue without a delivery limit: viewing dead letters in the management UI requeues them, and so
// does a redrive with a filter.
func DeadLetterQueue(queue string) Destination {
	return Destination{Queue: queue, Arguments: Table{"x-queue-type": "quorum"}, unlimited: true}
}

// WaitQueue is the queue that returns messages to queue after step.
func WaitQueue(queue string, step time.Duration) Destination {
	return Destination{Queue: config.WaitQueueName(queue, step), Arguments: WaitArguments(queue, step), exact: true}
}

// WorkQueue keeps the messages of running jobs. It is a wait queue that is also consumed.
func WorkQueue(queue string) Destination {
	return Destination{Queue: config.WorkQueueName(queue), Arguments: WaitArguments(queue, config.WorkQueueTTL), exact: true}
}

// WaitQueues lists all wait queues that q may use, including its work queue. An ordered queue has one, for refused dead letters.
func WaitQueues(q *config.Queue) (all []Destination) {
	if q.Ordering.Enabled() {
		return []Destination{WaitQueue(q.Name, config.ReturnStep)}
	}
	for _, step := range config.WaitSteps(q.Retry.Backoff, q.Retry.Hold) {
		all = append(all, WaitQueue(q.Name, step))
	}
	if q.Forward.LongWork() {
		all = append(all, WorkQueue(q.Name))
	}
	return all
}

// WaitArguments declare a wait queue. At-least-once dead-lettering requires reject-publish, and keeps messages in the
// wait queue while the source queue refuses them (https://www.rabbitmq.com/docs/quorum-queues#dead-lettering).
func WaitArguments(queue string, step time.Duration) Table {
	return Table{
		"x-queue-type":              "quorum",
		"x-message-ttl":             step.Milliseconds(),
		"x-dead-letter-exchange":    "",
		"x-dead-letter-routing-key": queue,
		"x-dead-letter-strategy":    "at-least-once",
		"x-overflow":                "reject-publish",
	}
}

// SourceArguments declare a missing source queue; nil without RABBITMQ_DECLARE. Ordering needs one consumer at a time.
func SourceArguments(c *config.Config, q config.Queue) Table {
	switch {
	case !c.Declares(q.Name):
		return nil
	case q.Ordering.Enabled():
		return Table{"x-queue-type": "quorum", "x-single-active-consumer": true}
	}
	return Table{"x-queue-type": "quorum"}
}

// sourceQueue has no delivery limit under ORDERING, where a message cannot escape it through a wait queue.
func sourceQueue(queue string, arguments Table) Destination {
	return Destination{Queue: queue, Arguments: arguments, unlimited: arguments["x-single-active-consumer"] == true}
}

// DeclaredArguments are those with which the consumer's queue is declared if it is missing.
func (b *Broker) DeclaredArguments(c *Consumer) Table {
	return sourceQueue(c.queue, b.Declare).argumentsFor(ServerVersion(c.conn))
}

// argumentsFor adapts the arguments to a RabbitMQ version. Since 4.0 the delivery limit defaults to 20 and -1 turns it off;
// earlier versions have no default and with -1 drop a message at its first return
// (https://www.rabbitmq.com/docs/quorum-queues#poison-message-handling).
func (to Destination) argumentsFor(version string) Table {
	if !to.unlimited || VersionNumber(version) < 400 {
		return to.Arguments
	}
	arguments := maps.Clone(to.Arguments)
	arguments["x-delivery-limit"] = int64(-1)
	return arguments
}

// DeclareQueue makes sure that a queue exists. An existing queue is used as it is, unless its arguments must be exact.
func DeclareQueue(conn *Connection, to Destination) error {
	if !to.exact {
		if err := CheckQueue(conn, to.Queue, AccessConfigure); EndReasonOf(err) != EndQueueMissing || to.Arguments == nil {
			return err
		}
	}
	return WithChannel(conn, func(ch *Channel) error {
		if _, err := ch.QueueDeclare(to.Queue, true, false, false, false, to.argumentsFor(ServerVersion(conn))); err != nil {
			return fmt.Errorf("declare queue %s: %w", to.Queue, ExplainOn(AccessToDeclare(to.Arguments), err))
		}
		return nil
	})
}

// CheckQueue fails if the queue does not exist. needed is the permission that the caller's next step requires.
func CheckQueue(conn *Connection, queue string, needed Access) error {
	_, err := checkBacklog(conn, queue, needed)
	return err
}

func checkBacklog(conn *Connection, queue string, needed Access) (ready int, err error) {
	err = WithChannel(conn, func(ch *Channel) (err error) {
		if ready, err = countReady(ch, queue); err != nil {
			return fmt.Errorf("check queue %s: %w", queue, ExplainOn(needed, err))
		}
		return nil
	})
	return ready, err
}

// CheckExchange fails if the exchange does not exist.
func CheckExchange(conn *Connection, exchange string) error {
	return WithChannel(conn, func(ch *Channel) error {
		return ch.ExchangeDeclarePassive(exchange, "direct", true, false, false, false, nil) // the type is not compared
	})
}

// QueueDepths returns how many messages are ready in each queue, omitting queues that it could not read before ctx ended.
//
// It declares passively, which the read permission of a consumer allows. It uses a connection of its own, because the broker
// answers some refusals, such as a channel limit, by closing the connection.
func (b *Broker) QueueDepths(ctx context.Context, queues []string) map[string]int {
	conn, err := b.Dial(ctx, "status")
	if err != nil {
		return nil
	}
	defer Disconnect(conn)
	stop := context.AfterFunc(ctx, func() { Disconnect(conn) })
	defer stop()

	depths := make(map[string]int, len(queues))
	for _, queue := range queues {
		_ = WithChannel(conn, func(ch *Channel) error { // the queue's consumer reports what is wrong with it
			ready, err := countReady(ch, queue)
			if err == nil {
				depths[queue] = ready
			}
			return err
		})
	}
	return depths
}

// Count is CountQueue for the consumer's queue. Any goroutine may call it.
func (c *Consumer) Count(ctx context.Context) (ready, consumers int, err error) {
	var counted struct{ ready, consumers int }
	done := make(chan error, 1)
	go func() { // ends with the connection at the latest
		var err error
		counted.ready, counted.consumers, err = CountQueue(c.conn, c.queue, AccessRead)
		done <- err
	}()
	select {
	case err := <-done:
		return counted.ready, counted.consumers, err
	case <-ctx.Done():
		return 0, 0, context.Cause(ctx)
	}
}

func countReady(ch *Channel, queue string) (int, error) {
	state, err := ch.QueueDeclarePassive(queue, true, false, false, false, nil)
	return state.Messages, err
}
