package policy

import (
	"context"
	"errors"
	"fmt"

	"rabbitonce/proxy/internal/wait"
)

// capacity measures a dead-letter queue that would drop its oldest letter when it is full.
type capacity struct {
	depths func(ctx context.Context, queues []string) map[string]int
	turn   wait.Semaphore // held from the count to the confirm; guards the rest

	letters, bytes int64 // admitted since the queue was empty
}

// Admit calls publish, unless a message of this size could be lost in the queue, or push another out of it.
func (g *Guard) Admit(ctx context.Context, queue string, size int, publish func() error) error {
	v := g.Verdict()
	if err := v.Refusal(Publishing, queue); err != nil {
		return err
	}
	limits := v.Limits[queue]
	if queue != g.queue.DeadLetterQueue || !limits.Checked || limits.guessed || limits.MaxLength == NoLimit && limits.MaxBytes == NoLimit {
		return publish()
	}
	if err := g.deadLetters.turn.Take(ctx); err != nil {
		return err
	}
	defer g.deadLetters.turn.Release()
	key, err := g.deadLetters.exceeded(ctx, queue, limits, int64(size))
	for _, d := range v.Dangers {
		if d.Queue == queue && d.Key == key {
			return fmt.Errorf("the queue %s seems full: redrive or delete dead letters, or change its limit, because %w", queue, d)
		}
	}
	if err != nil {
		return err
	}
	return publish()
}

// exceeded returns the key of the limit that one more letter would exceed, or "". AMQP counts no bytes, so the letters in the queue
// are taken to have the mean size of those that this process has admitted. Another replica can still publish at the same moment.
func (c *capacity) exceeded(ctx context.Context, queue string, limits Limits, size int64) (key string, err error) {
	depths := c.depths(ctx, []string{queue}) // omits a missing queue
	if depths == nil || ctx.Err() != nil {
		return "", errors.New("the letters in the queue " + queue + ", which has a length limit, could not be counted: check the broker")
	}
	ready, mean := int64(depths[queue]), size
	if ready == 0 {
		c.letters, c.bytes = 0, 0
	} else if c.letters > 0 {
		mean = c.bytes / c.letters
	}
	switch {
	case ready >= limits.MaxLength:
		return keyMaxLength, nil
	case ready*mean+size > limits.MaxBytes:
		return keyMaxBytes, nil
	}
	c.letters, c.bytes = c.letters+1, c.bytes+size
	return "", nil
}
