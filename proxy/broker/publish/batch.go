package publish

import (
	"context"
	"fmt"

	"rabbitonce/proxy/broker"
)

// PublishAll puts messages into an existing queue, in order, without waiting for each confirm. Nil means that the broker has
// confirmed them all. After an error it may have any of them.
func (p *Publisher) PublishAll(ctx context.Context, queue string, batch []broker.Publishing) error {
	err := p.publish(ctx, queue, func(c *connection, giveUp <-chan struct{}) error { return c.sendAll(queue, batch, giveUp) })
	if err != nil {
		largest := 0
		for _, m := range batch {
			largest = max(largest, len(m.Body))
		}
		return p.broker.Advise(fmt.Errorf("publish to queue %s: %w", queue, publishError(err, largest)))
	}
	return nil
}

func sendAll(conn *broker.Connection, queue string, batch []broker.Publishing, giveUp <-chan struct{}) error {
	c, err := openConfirmChannel(conn, len(batch))
	if err != nil {
		return err
	}
	defer c.close()
	confirms := make([]confirmation, len(batch))
	for i, m := range batch {
		if confirms[i], err = c.start(queue, m); err != nil {
			return err
		}
	}
	for _, confirm := range confirms {
		if err := c.await(confirm, giveUp); err != nil {
			return err
		}
	}
	return nil
}
