package broker

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"strings"
)

// A probe is a request that RabbitMQ refuses, and whose refusal tells something. It closes the channel, so each probe has its own.
// Another broker may carry the request out: a consumer takes a message, and its end deletes an auto-delete queue.

// IsRabbitMQ reports whether the broker is known to refuse probes. No other broker may be sent one.
func IsRabbitMQ(conn *Connection) bool {
	product, _ := conn.Properties["product"].(string)
	return strings.Contains(product, "RabbitMQ")
}

// The queue types.
const (
	TypeClassic = "classic"
	TypeQuorum  = "quorum"
	TypeStream  = "stream"
)

var (
	// ErrNotDeclared means that a declaration would create the queue.
	ErrNotDeclared   = errors.New("the queue does not exist")
	queueTypePattern = regexp.MustCompile(`of queue type rabbit_(\w+?)_queue`)
)

// CountQueue counts ready messages and consumers. RabbitMQ up to 4.2 requires no permission for this, and later versions
// accept any permission on the queue. A refusal recommends needed, which the process must have anyway.
func CountQueue(conn *Connection, queue string, needed Access) (messages, consumers int, err error) {
	err = WithChannel(conn, func(ch *Channel) error {
		q, err := ch.QueueDeclarePassive(queue, true, false, false, false, nil)
		messages, consumers = q.Messages, q.Consumers
		return ExplainOn(needed, err)
	})
	return messages, consumers, err
}

// QueueType returns a queue's type, or "" if unknown, and verifies the read permission. It tries two consumers. The first has
// a non-numeric priority, which the broker refuses right after checking the permission. The second has a stream offset,
// which only a stream accepts; otherwise the error names the type. Of another broker it only asks whether the queue exists.
func QueueType(conn *Connection, queue string) (string, error) {
	if !IsRabbitMQ(conn) {
		return "", CheckQueue(conn, queue, AccessRead)
	}
	consume := func(arguments Table) error {
		return WithChannel(conn, func(ch *Channel) error {
			if err := ch.Qos(1, 0, false); err != nil { // required by streams
				return Explain(err)
			}
			_, err := ch.Consume(queue, "", false, false, false, false, arguments)
			return err
		})
	}
	err := consume(Table{"x-priority": "?"})
	if err == nil {
		return "", errors.New("the broker accepted a consumer with a non-numeric priority")
	}
	// Other words than RabbitMQ's come from a broker that only borrows the name, and may ignore the offset.
	if HasCode(err, PreconditionFailed) && refusesArgument(err, "x-priority") && !queueTypePattern.MatchString(err.Error()) {
		if err = consume(Table{StreamOffset: "next"}); err == nil {
			return TypeStream, nil
		}
	}
	if !HasCode(err, PreconditionFailed) {
		return "", ExplainOn(AccessRead, err)
	}
	if m := queueTypePattern.FindStringSubmatch(err.Error()); m != nil {
		return m[1], nil
	}
	return "", nil
}

func refusesArgument(err error, name string) bool {
	return strings.Contains(err.Error(), "invalid arg '"+name+"'")
}

// guardArgument keeps a declaration from creating a queue. It belongs to streams: RabbitMQ 3.10, 4.0 and 4.3 refuse it for
// a new classic or quorum queue, but ignore it for an existing one. Other invalid arguments, such as a non-numeric
// delivery limit, are silently accepted by 3.10.
const guardArgument = "x-max-age"

// compareDeclaration has the broker compare d with the queue. It never creates the queue.
func compareDeclaration(conn *Connection, queue string, d Declaration) error {
	if !IsRabbitMQ(conn) {
		return errors.New("only RabbitMQ can compare a declaration without carrying it out")
	}
	arguments := maps.Clone(d.Arguments)
	arguments[guardArgument] = "?"
	return WithChannel(conn, func(ch *Channel) error {
		_, err := ch.QueueDeclare(queue, d.Durable, d.AutoDelete, false, false, arguments)
		return err
	})
}

// WouldDeclare predicts the result of declaring a durable queue: nil if an equivalent queue exists, ErrNotDeclared if the
// queue would be created, and the broker's error if the queue differs or a permission is missing. Of another broker than
// RabbitMQ it only asks whether the queue exists.
func WouldDeclare(conn *Connection, queue string, arguments Table) error {
	if !IsRabbitMQ(conn) {
		if err := CheckQueue(conn, queue, AccessConfigure); EndReasonOf(err) != EndQueueMissing {
			return err
		}
		return ErrNotDeclared
	}
	err := compareDeclaration(conn, queue, Declaration{Durable: true, Arguments: arguments})
	if HasCode(err, PreconditionFailed) && refusesArgument(err, guardArgument) {
		return ErrNotDeclared
	}
	return ExplainOn(AccessToDeclare(arguments), err)
}

// HasCode reports whether err is a reply with this code.
func HasCode(err error, code int) bool {
	e, ok := errors.AsType[*AMQPError](err)
	return ok && e.Code == code
}

// VersionNumber makes a version comparable: "4.3.1" is 403. It returns 0 for an unknown format.
func VersionNumber(version string) int {
	var major, minor int
	if _, err := fmt.Sscanf(version, "%d.%d", &major, &minor); err != nil {
		return 0
	}
	return 100*major + minor
}
