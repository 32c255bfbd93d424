package pipeline

import (
	"context"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/internal/rabbit/policy"
	"rabbitonce/proxy/pipeline/internal/retry"
	"rabbitonce/proxy/republish"
)

// Publisher publishes to dead-letter and wait queues.
type Publisher = retry.Publisher

// guardedPublisher refuses to publish to a queue whose policy could lose this message or another message.
type guardedPublisher struct {
	Publisher
	guard *policy.Guard
}

// Publish publishes the message if the guard admits it to its destination.
func (p guardedPublisher) Publish(ctx context.Context, to broker.Destination, msg broker.Publishing) error {
	size := len(msg.Body) + republish.TableSize(msg.Headers) // newer brokers count the headers too

	return p.guard.Admit(ctx, to.Queue, size, func() error {
		return p.Publisher.Publish(ctx, to, msg)
	})
}
