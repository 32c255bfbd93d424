package policy

import (
	"context"
	"errors"
	"fmt"

	"rabbitonce/proxy/wait"
)

// ReadDepths asks the broker how many messages are ready in each queue. See counting.Counter.Depths.
type ReadDepths func(ctx context.Context, queues []string) map[string]int

// capacity estimates whether a dead-letter queue is full, so that a new dead letter does not push out the oldest.
type capacity struct {
	depths ReadDepths
	lock   wait.Semaphore // held from counting the queue until the confirm; guards the fields below

	// What this process has admitted since the queue was last empty.
	admittedCount int64
	admittedBytes int64
}

// Admit calls publish if the queue can safely take a message of this size. If the message could be lost there, or could
// push out an older message, Admit returns an error that says why.
func (g *Guard) Admit(ctx context.Context, queue string, size int, publish func() error) error {
	verdict := g.Verdict()
	if err := verdict.Refusal(Publishing, queue); err != nil {
		return err
	}

	limits := verdict.Limits[queue]
	if queue != g.queue.DeadLetterQueue || !verdict.reading.holdsDeadLettersBack(limits, verdict.Source) {
		return publish()
	}

	if err := g.deadLetters.lock.Take(ctx); err != nil {
		return err
	}
	defer g.deadLetters.lock.Release()

	exceededKey, err := g.deadLetters.reserve(ctx, queue, limits, int64(size))
	if err != nil {
		return err
	}
	// Refuse with the danger that describes the exceeded limit. If there is room, exceededKey is "" and matches none.
	for _, danger := range verdict.Dangers {
		if danger.Queue == queue && danger.Key == exceededKey {
			return fmt.Errorf("the queue %s seems full: work off its dead letters, or change its limit, because %w",
				queue, danger)
		}
	}

	return publish()
}

// holdsDeadLettersBack reports whether dead letters wait while their queue is full. That stops the source queue, so the limit
// must be certain, and the source queue must drop nothing: it would lose good messages to save failed ones. r may be nil.
func (r *Reading) holdsDeadLettersBack(deadLetters, source Limits) bool {
	return deadLetters.dropsOldest() && !deadLetters.guessed && r.mayStop(source) && !source.drops()
}

// reserve checks whether the queue has room for a dead letter of this size. If so, it counts the dead letter as
// admitted and returns "". Otherwise it returns the policy key of the limit that would be exceeded.
// Another replica can still publish at the same moment, so a nearly full queue can overflow and lose its oldest dead
// letter. The caller must hold c.lock.
func (c *capacity) reserve(ctx context.Context, queue string, limits Limits, size int64) (string, error) {
	depths := c.depths(ctx, []string{queue}) // omits a missing queue
	if depths == nil || ctx.Err() != nil {
		return "", errors.New("the dead letters in the queue " + queue +
			", which has a length limit, could not be counted: check the broker")
	}

	depth := int64(depths[queue])
	if depth == 0 { // the dead letters admitted so far are gone
		c.admittedCount = 0
		c.admittedBytes = 0
	}

	// AMQP does not report a queue's bytes, so estimate them from the dead letters that this process has admitted.
	meanSize := size
	if c.admittedCount > 0 {
		meanSize = c.admittedBytes / c.admittedCount
	}

	estimatedBytes := depth * meanSize

	switch {
	case depth >= limits.MaxLength:
		return keyMaxLength, nil
	case estimatedBytes+size > limits.MaxBytes:
		return keyMaxBytes, nil
	}

	c.admittedCount++
	c.admittedBytes += size
	return "", nil
}
