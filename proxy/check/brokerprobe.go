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

// What `check` asks the broker. Nothing here creates, changes or takes anything: each question is put so that the
// broker answers it with a refusal. A refusal closes the channel, so each has a channel of its own.

// onChannel asks one question.
func onChannel(conn *broker.Connection, ask func(*broker.Channel) error) error {
	ch, err := conn.Channel()
	if err != nil {
		return fmt.Errorf("open channel: %w", broker.Explain(err))
	}
	defer func() { _ = ch.Close() }()
	return ask(ch)
}

// countQueue tells how many messages of a queue are ready and how many consumers it has. Brokers up to 4.2 ask no
// permission for that, later ones take any on the queue; needed is the one that the process has to have anyway.
func countQueue(conn *broker.Connection, queue string, needed broker.Access) (messages, consumers int, err error) {
	err = onChannel(conn, func(ch *broker.Channel) error {
		q, err := ch.QueueDeclarePassive(queue, true, false, false, false, nil)
		messages, consumers = q.Messages, q.Consumers
		return broker.ExplainOn(needed, err)
	})
	return messages, consumers, err
}

var queueTypeNamed = regexp.MustCompile(`of queue type rabbit_(\w+?)_queue`)

// queueType tells a queue's type and, on the way, that it may be consumed. Both questions are consumers that the broker
// refuses: the first for a priority that is no number, which it looks at after the permission and before anything else;
// the second for the offset in a stream, which it takes for a stream only, and else names the type.
func queueType(conn *broker.Connection, queue string) (string, error) {
	consume := func(arguments broker.Table) error {
		return onChannel(conn, func(ch *broker.Channel) error {
			if err := ch.Qos(1, 0, false); err != nil { // a stream asks for it
				return broker.Explain(err)
			}
			_, err := ch.Consume(queue, "", false, false, false, false, arguments)
			return err
		})
	}
	err := consume(broker.Table{"x-priority": "?"})
	if !isPrecondition(err) {
		if err == nil {
			err = errors.New("the broker takes a consumer whose priority is no number")
		}
		return "", broker.ExplainOn(broker.AccessRead, err)
	}
	if named := queueTypeNamed.FindStringSubmatch(err.Error()); named != nil {
		return named[1], nil
	}
	switch err = consume(broker.Table{"x-stream-offset": "next"}); {
	case err == nil:
		return typeStream, nil
	case isPrecondition(err):
		if named := queueTypeNamed.FindStringSubmatch(err.Error()); named != nil {
			return named[1], nil
		}
		return "", nil
	}
	return "", broker.ExplainOn(broker.AccessRead, err)
}

// factsOf reads how a queue was declared.
func factsOf(conn *broker.Connection, queue, kind string) (queueFacts, error) {
	facts, err := readFacts(kind, func(durable, autoDelete bool, arguments broker.Table) error {
		return onChannel(conn, func(ch *broker.Channel) error {
			_, err := ch.QueueDeclare(queue, durable, autoDelete, false, false, arguments)
			return err
		})
	})
	return facts, broker.ExplainOn(broker.AccessConfigure, err)
}

// wouldDeclare tells what declaring a queue would do: nil when it is there and was declared like that; errNotDeclared
// when it is not there and may be declared. A queue that differs, and a permission that is missing, are errors of the
// broker's.
func wouldDeclare(conn *broker.Connection, queue string, arguments broker.Table) error {
	all := maps.Clone(arguments)
	all[neverDeclared] = "?"
	err := onChannel(conn, func(ch *broker.Channel) error {
		_, err := ch.QueueDeclare(queue, true, false, false, false, all)
		return err
	})
	if isPrecondition(err) && strings.Contains(err.Error(), "invalid arg '"+neverDeclared+"'") {
		return errNotDeclared
	}
	return broker.ExplainOn(broker.AccessToDeclare(arguments), err)
}

func isPrecondition(err error) bool {
	e, ok := errors.AsType[*broker.AMQPError](err)
	return ok && e.Code == broker.PreconditionFailed
}

// errPublishersBlocked is what the broker says of a memory or disk alarm.
var errPublishersBlocked = errors.New("the broker blocks publishers")

// tryPublishing publishes empty messages to the default exchange for a queue that does not exist, and returns nil
// when the broker has returned them. Nothing is left of them. The connection is used for nothing else: the broker may block
// it (https://www.rabbitmq.com/docs/connection-blocked).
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
	for range 2 { // a broker with an alarm may let the first pass, and blocks then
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
			return fmt.Errorf("no answer to a message that no queue takes: %w", context.Cause(ctx))
		}
	}
	return nil
}

// brokerVersion is what the broker said about itself, such as "RabbitMQ 4.0.5".
func brokerVersion(conn *broker.Connection) string {
	product, _ := conn.Properties["product"].(string)
	version, _ := conn.Properties["version"].(string)
	return strings.TrimSpace(product + " " + version)
}

// brokerNumber is the version as a number that can be compared: 4.0 is 400. 0 when it is not known.
func brokerNumber(conn *broker.Connection) int {
	version, _ := conn.Properties["version"].(string)
	var major, minor int
	if _, err := fmt.Sscanf(version, "%d.%d", &major, &minor); err != nil {
		return 0
	}
	return 100*major + minor
}
