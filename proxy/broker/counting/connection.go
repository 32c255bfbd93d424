package counting

import (
	"context"
	"errors"
	"sync"
	"time"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/wait"
)

// answerTimeout is how long the count of one queue may keep the next waiting.
const answerTimeout = 500 * time.Millisecond

// connection asks the broker about one queue at a time. So it normally needs a single channel, and if the broker closes
// it over a queue, no other queue gets that error.
type connection struct {
	amqp     *broker.Connection
	openedAt time.Time
	turn     wait.Semaphore
	asking   sync.WaitGroup

	// Guarded by Counter.mu:
	users     int
	idleTimer *time.Timer // may be nil
}

func newConnection(conn *broker.Connection) *connection {
	return &connection{amqp: conn, openedAt: time.Now(), turn: make(wait.Semaphore, 1)}
}

// count adds the broker's answers to counts. It returns the queues that had none when ctx or the connection ended.
func (c *connection) count(ctx context.Context, queues []string, counts broker.QueueCounts) (unanswered []string) {
	questions := make([]*question, 0, len(queues))
	for _, queue := range queues {
		asked := c.ask(ctx, queue)
		if asked == nil {
			break
		}
		questions = append(questions, asked)
	}

	// Those that were not asked come first, because one of the others may break the next connection too.
	unanswered = append(unanswered, queues[len(questions):]...)

	for _, asked := range questions {
		hasEnded := asked.await(ctx)

		switch {
		case !hasEnded:
			unanswered = append(unanswered, asked.queue)
		case asked.err == nil:
			counts[asked.queue] = asked.count
		case broker.IsQueueDown(asked.err):
			counts[asked.queue] = broker.QueueCount{Down: true}
		case !isRefusal(asked.err):
			unanswered = append(unanswered, asked.queue)
		}
	}
	return unanswered
}

// ask starts to count a queue, and waits for the answer within answerTimeout. It returns nil if ctx or the connection has ended.
func (c *connection) ask(ctx context.Context, queue string) *question {
	if err := c.turn.Take(ctx); err != nil {
		return nil
	}
	defer c.turn.Release()

	if ctx.Err() != nil || c.amqp.IsClosed() {
		return nil
	}

	asked := &question{queue: queue, ended: make(chan struct{})}
	c.asking.Go(func() {
		defer close(asked.ended)
		asked.count.Ready, asked.count.Consumers, asked.err = broker.CountQueue(c.amqp, queue, broker.AccessRead)
	})

	select {
	case <-asked.ended:
	case <-time.After(answerTimeout):
	case <-ctx.Done():
	}
	return asked
}

// close disconnects, which ends the counts that hang.
func (c *connection) close() {
	broker.Disconnect(c.amqp)
	c.asking.Wait()
}

// question is the count of one queue. Its results may be read once ended is closed.
type question struct {
	queue string
	ended chan struct{}
	count broker.QueueCount
	err   error
}

// await waits until the question or ctx ends, and reports whether the question has.
func (q *question) await(ctx context.Context) bool {
	select {
	case <-q.ended:
	case <-ctx.Done():
	}

	// Check again, because select chooses at random if both have ended.
	return wait.IsClosed(q.ended)
}

// isRefusal reports whether the broker has closed only the channel, as it does if a queue is missing or forbidden.
func isRefusal(err error) bool {
	reply, isAMQP := errors.AsType[*broker.AMQPError](err)
	return isAMQP && reply.Server && reply.Recover
}
