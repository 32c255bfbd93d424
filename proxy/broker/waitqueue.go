package broker

import (
	"time"
)

// waitArguments declare a wait queue: replicated, and dead-lettering at least once, which needs reject-publish
// (https://www.rabbitmq.com/docs/quorum-queues#dead-lettering). The source queue must take its own publishes, or
// messages stay in the wait queue.
func WaitArguments(queue string, step time.Duration) Table {
	return Table{
		"x-queue-type":              "quorum",
		"x-message-ttl":             step.Milliseconds(),
		"x-dead-letter-exchange":    "",
		"x-dead-letter-routing-key": queue,
		"x-dead-letter-strategy":    "at-least-once",
		"x-overflow":                "reject-publish",
	}
}
