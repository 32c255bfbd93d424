package check

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"strings"

	"rabbitonce/dedup"
	"rabbitonce/proxy/broker"
)

// A refusal closes the channel, so each probe has its own.

const (
	typeClassic = "classic"
	typeQuorum  = "quorum"
	typeStream  = "stream"
)

var (
	errNotDeclared       = errors.New("the queue does not exist")
	errPublishersBlocked = errors.New("the broker blocks publishers") // during a memory or disk alarm
	queueTypePattern     = regexp.MustCompile(`of queue type rabbit_(\w+?)_queue`)
)

// countQueue counts ready messages and consumers. RabbitMQ up to 4.2 requires no permission for this, and later versions
// accept any permission on the queue. A refusal recommends needed, which the process must have anyway.
func countQueue(conn *broker.Connection, queue string, needed broker.Access) (messages, consumers int, err error) {
	err = broker.WithChannel(conn, func(ch *broker.Channel) error {
		q, err := ch.QueueDeclarePassive(queue, true, false, false, false, nil)
		messages, consumers = q.Messages, q.Consumers
		return broker.ExplainOn(needed, err)
	})
	return messages, consumers, err
}

// queueType returns a queue's type, or "" if unknown, and verifies the read permission. It tries two consumers. The first has
// a non-numeric priority, which the broker refuses right after checking the permission. The second has a stream offset,
// which only a stream accepts; otherwise the error names the type.
func queueType(conn *broker.Connection, queue string) (string, error) {
	consume := func(arguments broker.Table) error {
		return broker.WithChannel(conn, func(ch *broker.Channel) error {
			if err := ch.Qos(1, 0, false); err != nil { // required by streams
				return broker.Explain(err)
			}
			_, err := ch.Consume(queue, "", false, false, false, false, arguments)
			return err
		})
	}
	err := consume(broker.Table{"x-priority": "?"})
	if err == nil {
		return "", errors.New("the broker accepted a consumer with a non-numeric priority")
	}
	if hasCode(err, broker.PreconditionFailed) && !queueTypePattern.MatchString(err.Error()) {
		if err = consume(broker.Table{"x-stream-offset": "next"}); err == nil {
			return typeStream, nil
		}
	}
	if !hasCode(err, broker.PreconditionFailed) {
		return "", broker.ExplainOn(broker.AccessRead, err)
	}
	if m := queueTypePattern.FindStringSubmatch(err.Error()); m != nil {
		return m[1], nil
	}
	return "", nil
}

// guardArgument keeps a declaration from creating a queue. It belongs to streams: RabbitMQ 3.10, 4.0 and 4.3 refuse it for
// a new classic or quorum queue, but ignore it for an existing one. Other invalid arguments, such as a non-numeric
// delivery limit, are silently accepted by 3.10.
const guardArgument = "x-max-age"

// compareDeclaration has the broker compare d with the queue. It never creates the queue.
func compareDeclaration(conn *broker.Connection, queue string, d declaration) error {
	arguments := maps.Clone(d.arguments)
	arguments[guardArgument] = "?"
	return broker.WithChannel(conn, func(ch *broker.Channel) error {
		_, err := ch.QueueDeclare(queue, d.durable, d.autoDelete, false, false, arguments)
		return err
	})
}

// wouldDeclare predicts the result of declaring a durable queue: nil if an equivalent queue exists, errNotDeclared if the
// queue would be created, and the broker's error if the queue differs or a permission is missing.
func wouldDeclare(conn *broker.Connection, queue string, arguments broker.Table) error {
	err := compareDeclaration(conn, queue, declaration{durable: true, arguments: arguments})
	if hasCode(err, broker.PreconditionFailed) && strings.Contains(err.Error(), "invalid arg '"+guardArgument+"'") {
		return errNotDeclared
	}
	return broker.ExplainOn(broker.AccessToDeclare(arguments), err)
}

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

func hasCode(err error, code int) bool {
	e, ok := errors.AsType[*broker.AMQPError](err)
	return ok && e.Code == code
}
