package check

import (
	"context"
	"errors"
	"fmt"

	"rabbitonce/dedup"
	"rabbitonce/proxy/broker"
)

var errPublishersBlocked = errors.New("the broker blocks publishers") // during a memory or disk alarm

// blockedBuffer is the capacity of a channel that receives the broker's blocked and unblocked notices.
const blockedBuffer = 4

// checkPublishing checks that the process could publish retries and dead letters. It uses a connection of its own,
// because the broker may block a connection that publishes (https://www.rabbitmq.com/docs/connection-blocked).
func checkPublishing(ctx context.Context, client *broker.Broker) finding {
	const subject = findingSubject("publishing")

	conn, disconnect, err := dial(ctx, client)
	if err != nil {
		return subject.failWith(err)
	}
	defer disconnect()

	err = tryPublishing(ctx, conn)
	switch {
	case errors.Is(err, errPublishersBlocked):
		return subject.fail(err.Error(),
			"free memory or disk on the broker; until then, messages cannot be dead-lettered or delayed")
	case err != nil:
		return subject.failWith(err)
	}
	return subject.ok("allowed for dead-lettering and retries (the broker returned an unroutable test message)")
}

// tryPublishing publishes empty, unroutable messages to the default exchange and waits for the broker to return them.
func tryPublishing(ctx context.Context, conn *broker.Connection) error {
	const (
		defaultExchange = ""
		noWait          = false
		mandatory       = true // makes the broker return an unroutable message
		immediate       = false
	)

	blocked := conn.NotifyBlocked(make(chan broker.Blocking, blockedBuffer))
	channel, err := conn.Channel()
	if err != nil {
		return fmt.Errorf("open channel: %w", broker.Explain(err))
	}
	if err := channel.Confirm(noWait); err != nil {
		return broker.Explain(err)
	}

	returns := channel.NotifyReturn(make(chan broker.Returned, 1))
	closed := channel.NotifyClose(make(chan *broker.AMQPError, 1))

	// Publish twice, because during an alarm the broker may block the connection only after the first message.
	for range 2 {
		randomKey := "rabbitonce.check." + dedup.NewDeadID()
		err := channel.PublishWithContext(ctx, defaultExchange, randomKey, mandatory, immediate, broker.Publishing{})
		if err != nil {
			return broker.Explain(err)
		}

		select {
		case <-returns: // the expected answer
		case closeErr := <-closed:
			if closeErr == nil {
				return errors.New("the connection was closed before the broker answered")
			}
			return broker.ExplainOn(broker.AccessWrite, closeErr)
		case alarm := <-blocked:
			return fmt.Errorf("%w: %s", errPublishersBlocked, alarm.Reason)
		case <-ctx.Done():
			return fmt.Errorf("the broker did not return an unroutable test message: %w", context.Cause(ctx))
		}
	}
	return nil
}
