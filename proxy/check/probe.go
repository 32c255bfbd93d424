package check

import (
	"context"
	"errors"
	"fmt"

	"rabbitonce/dedup"
	"rabbitonce/proxy/broker"
)

var errPublishersBlocked = errors.New("the broker blocks publishers") // during a memory or disk alarm

// tryPublishing publishes empty, unroutable messages to the default exchange and waits for the broker to return them.
func tryPublishing(ctx context.Context, conn *broker.Connection) error {
	blocked := conn.NotifyBlocked(make(chan broker.Blocking, 4))
	ch, err := conn.Channel()
	if err != nil {
		return fmt.Errorf("open channel: %w", broker.Explain(err))
	}
	if err := ch.Confirm(false); err != nil {
		return broker.Explain(err)
	}
	returns := ch.NotifyReturn(make(chan broker.Returned, 1))
	closed := ch.NotifyClose(make(chan *broker.AMQPError, 1))
	for range 2 { // during an alarm, the broker may block only after the first publish
		if err := ch.PublishWithContext(ctx, "", "rabbitonce.check."+dedup.NewDeadID(), true, false, broker.Publishing{}); err != nil {
			return broker.Explain(err)
		}
		select {
		case <-returns:
		case err := <-closed:
			if err == nil {
				return errors.New("the connection was closed before the broker answered")
			}
			return broker.ExplainOn(broker.AccessWrite, err)
		case b := <-blocked:
			return fmt.Errorf("%w: %s", errPublishersBlocked, b.Reason)
		case <-ctx.Done():
			return fmt.Errorf("the broker did not return an unroutable test message: %w", context.Cause(ctx))
		}
	}
	return nil
}
