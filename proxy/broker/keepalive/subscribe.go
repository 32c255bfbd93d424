package keepalive

import "rabbitonce/proxy/broker"

const consumerTag = "rabbitonce-keepalive"

// Names for the boolean arguments of the AMQP library.
const (
	manualAck     = false // autoAck
	notExclusive  = false
	includeLocal  = false // noLocal
	awaitReply    = false // noWait
	perConsumer   = false // global
	allUpToTag    = true  // multiple
	returnToQueue = true  // requeue
)

// subscribe opens a channel with a consumer of low priority, which gets messages only while no ordinary consumer can
// take them (https://www.rabbitmq.com/docs/consumer-priority). It adds the priority to arguments. After an error the
// channel has ended already.
func subscribe(
	conn *broker.Connection, queue string, prefetch int, arguments broker.Table,
) (*broker.Channel, <-chan broker.Delivery, error) {
	ch, err := conn.Channel()
	if err != nil {
		return nil, nil, broker.ExplainOn(broker.AccessRead, err)
	}

	const noByteLimit = 0
	if err := ch.Qos(prefetch, noByteLimit, perConsumer); err != nil {
		return nil, nil, broker.ExplainOn(broker.AccessRead, err)
	}

	arguments["x-priority"] = int32(-1)
	deliveries, err := ch.Consume(queue, consumerTag, manualAck, notExclusive, includeLocal, awaitReply, arguments)
	return ch, deliveries, broker.ExplainOn(broker.AccessRead, err)
}
