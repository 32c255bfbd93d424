package broker

import (
	"maps"
	"strconv"
	"strings"
	"time"

	"rabbitonce/proxy/config"
)

// destination is a queue to publish to, and how it is declared when it is missing.
type Destination struct {
	Queue     string
	Arguments Table
	exact     bool // one that exists must have these arguments too
	unlimited bool // without a limit of returns, where the broker would set one
}

// unlimitedSince is the version of RabbitMQ that gives every quorum queue a limit of 20 returns, and knows -1 for none
// (https://www.rabbitmq.com/docs/quorum-queues#poison-message-handling). Earlier ones set no limit of their own and
// refuse -1.
const unlimitedSince = 4

// on is the destination as a broker of that version takes it.
func (to Destination) On(version string) Destination {
	major, _, _ := strings.Cut(version, ".")
	if n, err := strconv.Atoi(major); !to.unlimited || err != nil || n < unlimitedSince {
		return to
	}
	to.Arguments = maps.Clone(to.Arguments)
	to.Arguments["x-delivery-limit"] = int64(-1)
	return to
}

// serverVersion is the broker's version as it states it, such as 3.10.8.
func ServerVersion(conn *Connection) string {
	version, _ := conn.Properties["version"].(string)
	return version
}

// DeadLetterQueue is where the queue's dead letters go. A person who looks at letters in the management UI gives them back,
// and so does a redrive that leaves some out: that must never be once too often.
func DeadLetterQueue(queue string) Destination {
	return Destination{Queue: queue, Arguments: Table{"x-queue-type": "quorum"}, unlimited: true}
}

// WaitQueue is the wait queue of a queue for a step.
func WaitQueue(queue string, step time.Duration) Destination {
	return Destination{Queue: config.WaitQueueName(queue, step), Arguments: WaitArguments(queue, step), exact: true}
}
