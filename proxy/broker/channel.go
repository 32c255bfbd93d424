package broker

import (
	"fmt"

	amqp "github.com/rabbitmq/amqp091-go"
)

// Names for the boolean arguments of the AMQP library.
const (
	durable       = true
	autoDelete    = true
	noAutoDelete  = false
	notExclusive  = false
	notInternal   = false
	awaitReply    = false // noWait
	autoAck       = true
	manualAck     = false
	includeLocal  = false // noLocal
	perConsumer   = false // global
	onlyThisTag   = false // multiple
	allUpToTag    = true  // multiple
	returnToQueue = true  // requeue
)

// generatedTag makes the library choose a consumer tag.
const generatedTag = ""

// WithChannel runs f on a temporary channel, because the broker closes the channel of an operation that it refuses.
func WithChannel(conn *Connection, f func(*Channel) error) error {
	ch, err := conn.Channel()
	if err != nil {
		return fmt.Errorf("open channel: %w", Explain(err))
	}
	defer func() { _ = ch.Close() }()

	return f(ch)
}

// setPrefetch limits the unacknowledged deliveries of each consumer that starts on ch afterwards.
func setPrefetch(ch *Channel, count int) error { return ch.Qos(count, 0, perConsumer) }

// consume starts a consumer whose deliveries must be acknowledged. For an empty tag the library generates one.
func consume(ch *Channel, queue, tag string, arguments Table) (<-chan Delivery, error) {
	return ch.Consume(queue, tag, manualAck, notExclusive, includeLocal, awaitReply, arguments)
}

// inspectQueue counts a queue's ready messages and its consumers with a passive declaration.
func inspectQueue(ch *Channel, queue string) (amqp.Queue, error) {
	return ch.QueueDeclarePassive(queue, durable, noAutoDelete, notExclusive, awaitReply, nil)
}
