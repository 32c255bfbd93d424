package broker

import "rabbitonce/proxy/broker/internal/wire"

// A quorum queue drops or dead-letters a message that was returned more often than its delivery limit, by default 20
// (https://www.rabbitmq.com/docs/quorum-queues#poison-message-handling). Up to RabbitMQ 4.2 a requeue counts as a
// return.
const (
	// ReturnsLimit is the DeliveryCount from which a message goes through a wait queue instead of being requeued.
	// Clients cannot see a limit that a policy sets, so this is low enough for any limit of 2 or more.
	ReturnsLimit = 2

	// ArrivalLimit is the DeliveryCount from which a message goes through a wait queue as soon as it arrives. Only
	// crashes and lost connections raise a count above ReturnsLimit, and one more could exceed the queue's limit.
	ArrivalLimit = 3
)

// DeliveryCount returns how often a quorum queue has delivered the message before. It is not an attempt count.
func DeliveryCount(d *Delivery) int64 {
	if !d.Redelivered {
		return 0 // on a first delivery the header could only come from the publisher
	}

	switch count := d.Headers[wire.DeliveryCountHeader].(type) {
	case int64:
		return count
	case int32:
		return int64(count)
	default:
		return 0
	}
}
