package broker

import (
	"context"
	"fmt"
	"sync"

	"rabbitonce/proxy/wait"
)

// CountQueue counts ready messages and consumers. RabbitMQ up to 4.2 requires no permission for this, and later
// versions accept any permission on the queue. If the broker refuses, the error recommends `needed`: a permission that
// the process must have anyway.
func CountQueue(conn *Connection, queue string, needed Access) (messages, consumers int, err error) {
	err = WithChannel(conn, func(ch *Channel) error {
		state, err := inspectQueue(ch, queue)
		messages = state.Messages
		consumers = state.Consumers
		return ExplainOn(needed, err)
	})
	return messages, consumers, err
}

// countReady returns how many messages are ready in a queue. Its error is CountQueue's, with the queue's name.
func countReady(conn *Connection, queue string, needed Access) (int, error) {
	ready, _, err := CountQueue(conn, queue, needed)
	if err != nil {
		return 0, fmt.Errorf("check queue %s: %w", queue, err)
	}
	return ready, nil
}

// QueueCount is what AMQP tells about the content of a queue. It does not count unacknowledged messages.
type QueueCount struct {
	Ready     int
	Consumers int
	Down      bool // the broker says that the queue is down, so nothing was counted
}

// QueueCounts holds the counts of queues by their names. It is nil if the broker could not be reached.
type QueueCounts map[string]QueueCount

// QueueCounter asks the broker about queues. See counting.Counter.Count.
type QueueCounter func(ctx context.Context, queues []string) QueueCounts

// Depths returns how many messages are ready in each queue, or nil if c is nil.
func (c QueueCounts) Depths() map[string]int {
	if c == nil {
		return nil
	}

	depths := make(map[string]int, len(c))
	for queue, count := range c {
		if !count.Down {
			depths[queue] = count.Ready
		}
	}
	return depths
}

// CountQueues counts the messages and consumers of each queue. It omits queues that it could not read before ctx ended,
// unless the broker says that they are down.
//
// It needs only the read permission, which a consumer has anyway. It uses a connection of its own, because the
// broker answers some refusals, such as a channel limit, by closing the connection.
func (b *Broker) CountQueues(ctx context.Context, queues []string) QueueCounts {
	conn, disconnect, err := DialForTask(ctx, b, "status")
	if err != nil {
		return nil
	}
	defer disconnect()

	counts := make(QueueCounts, len(queues))
	for _, queue := range queues {
		ready, consumers, err := CountQueue(conn, queue, AccessRead)
		if IsQueueDown(err) {
			counts[queue] = QueueCount{Down: true}
		}
		if err != nil {
			continue // the queue's consumer reports what is wrong
		}
		counts[queue] = QueueCount{Ready: ready, Consumers: consumers}
	}
	return counts
}

// Count counts the ready messages and the consumers of the consumer's queue. Any goroutine may call it. Calls that
// overlap share one question to the broker, so a broker that does not answer ties up only one channel.
func (c *Consumer) Count(ctx context.Context) (ready, consumers int, err error) {
	c.counting.mu.Lock()
	if c.counting.latest == nil || wait.IsClosed(c.counting.latest.done) {
		c.counting.latest = startCount(c.conn, c.queue)
	}
	count := c.counting.latest
	c.counting.mu.Unlock()

	return count.await(ctx)
}

// CountQueueContext is like [CountQueue], but returns when ctx ends. The call then keeps its channel until the broker
// answers or conn ends.
func CountQueueContext(ctx context.Context, conn *Connection, queue string) (ready, consumers int, err error) {
	return startCount(conn, queue).await(ctx)
}

// sharedCount holds the latest count of a consumer's queue.
type sharedCount struct {
	mu     sync.Mutex
	latest *pendingCount // may be nil
}

// pendingCount is a count that runs in the background. Its results may be read once done is closed.
type pendingCount struct {
	done      chan struct{}
	ready     int
	consumers int
	err       error
}

func startCount(conn *Connection, queue string) *pendingCount {
	count := &pendingCount{done: make(chan struct{})}

	go func() { // ends with the connection at the latest
		defer close(count.done)
		count.ready, count.consumers, count.err = CountQueue(conn, queue, AccessRead)
	}()
	return count
}

func (p *pendingCount) await(ctx context.Context) (ready, consumers int, err error) {
	select {
	case <-p.done:
		return p.ready, p.consumers, p.err
	case <-ctx.Done():
		return 0, 0, context.Cause(ctx)
	}
}
