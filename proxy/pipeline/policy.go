package pipeline

import (
	"context"
	"errors"
	"time"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/internal/policy"
	"rabbitonce/proxy/republish"
)

var errConsumerTimeout = errors.New("half of the consumer timeout is over")

// limits are those in force on the source queue.
func (q *Queue) limits() *policy.Limits { return &q.guard.Verdict().Source }

// guardedPublisher refuses to publish to a queue whose policy could lose the message or another.
type guardedPublisher struct {
	Publisher
	guard *policy.Guard
}

// Publish implements Publisher.
func (p guardedPublisher) Publish(ctx context.Context, to broker.Destination, msg broker.Publishing) error {
	size := len(msg.Body) + republish.TableSize(msg.Headers) // newer brokers count both
	return p.guard.Admit(ctx, to.Queue, size, func() error { return p.Publisher.Publish(ctx, to, msg) })
}

// rejectRefusal returns why the broker would drop a rejected message, if that is known.
func (d *deadLetters) rejectRefusal() error {
	return d.oversized.guard.Verdict().Refusal(policy.Rejecting, d.cfg.Name)
}

// holdDeadline is when a delivery must leave through a wait queue, because its queue has a short consumer timeout. The usual waits
// fit the broker's default.
func (q *Queue) holdDeadline(a arrival) (deadline time.Time, ok bool) {
	timeout := q.limits().ConsumerTimeout
	if a.inWorkQueue {
		timeout = q.guard.Verdict().Limits[config.WorkQueueName(q.cfg.Name)].ConsumerTimeout
	}
	if timeout >= 2*config.LongestHold {
		return deadline, false
	}
	return a.received.Add(timeout / 2), true
}
