package binding

import (
	"context"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/config"
)

// Once binds a queue, which it declares if it is missing. It dials a connection of its own, for the reason that
// [Connection] gives.
func Once(ctx context.Context, client *broker.Broker, queue broker.Destination, binding config.Binding) error {
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()

	conn, disconnect, err := broker.DialForTask(ctx, client, forBinding)
	if err != nil {
		return err
	}
	defer disconnect()

	if err := broker.DeclareQueue(conn, queue); err != nil {
		return err
	}
	return bind(conn, queue.Queue, binding)
}
