package redrive

import (
	"context"
	"errors"
	"fmt"
	"time"

	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/republish"
)

// Skipped dead letters are held unacknowledged until the run ends, so that they are read only once and keep their position.
// Beyond these limits, they are moved to the end of their queue instead.
const (
	maxHeld      = 5000
	maxHeldBytes = 64 << 20
	maxHeldTime  = 10 * time.Minute // well below the broker's default acknowledgement timeout
)

// maxInFlight is the number of concurrent publishes when there is no rate limit.
const maxInFlight = 4

type heldLetters struct {
	letters []republish.DeadLetter
	bytes   int
	since   time.Time
	expired bool // maxHeldTime has passed: all further skipped dead letters are moved too, which keeps their order
}

// tryAdd holds l, unless a limit is reached or the broker could drop l when it is returned once more.
func (h *heldLetters) tryAdd(l republish.DeadLetter) bool {
	full := len(h.letters) >= maxHeld || h.bytes+len(l.Body) > maxHeldBytes
	if h.expired || full || broker.DeliveryCount(l.Delivery) >= broker.ReturnsLimit {
		return false
	}
	if len(h.letters) == 0 {
		h.since = time.Now()
	}
	h.letters = append(h.letters, l)
	h.bytes += len(l.Body)
	return true
}

// takeExpired gives up all dead letters once maxHeldTime has passed, before the broker closes the channel.
func (h *heldLetters) takeExpired() (letters []republish.DeadLetter) {
	if len(h.letters) > 0 && time.Since(h.since) >= maxHeldTime {
		letters, *h = h.letters, heldLetters{expired: true}
	}
	return letters
}

type publishResult struct {
	letter republish.DeadLetter
	moved  bool // to the end of the dead-letter queue
	err    error
}

// transfer handles the dead letters and waits for all publishes. ctx stops the reading; abortCtx also cancels the publishes.
func (r *Redrive) transfer(ctx, abortCtx context.Context) error {
	r.start, r.progress = time.Now(), time.Tick(time.Second)
	r.results = make(chan publishResult, maxInFlight)
	err := r.readLetters(ctx, abortCtx)
	for r.inFlight > 0 {
		err = errors.Join(err, r.awaitEvent(context.WithoutCancel(ctx), nil))
	}
	return err
}

// readLetters looks at no more dead letters than there were at the start, so that the run always ends.
func (r *Redrive) readLetters(ctx, abortCtx context.Context) error {
	total := max(r.Report.Letters, 1) // a quorum queue without a leader reports 0, and only reading it fails
	identify := republish.Identifier(r.queue.Dedup)
	for r.Report.LookedAt < total && !r.limitReached() {
		if err := r.waitForSlot(ctx); err != nil {
			return err
		}
		if err := r.moveToEnd(ctx, abortCtx, r.held.takeExpired()...); err != nil {
			return err
		}
		d, ok, err := r.source.Take()
		if err != nil || !ok {
			return err
		}
		r.unacked++
		if err := r.handleLetter(ctx, abortCtx, republish.ReadDeadLetter(d, identify)); err != nil {
			return err
		}
	}
	return nil
}

func (r *Redrive) limitReached() bool { return r.options.Limit > 0 && r.selected >= r.options.Limit }

// handleLetter redrives or skips l. A message dead-lettered during the run is skipped: with a priority, it could come first
// again and again. It counts as looked at only if it cannot be held, so that the run ends.
func (r *Redrive) handleLetter(ctx, abortCtx context.Context, l republish.DeadLetter) error {
	isNew := l.DeadAt.After(r.start)
	if isNew {
		r.Report.DiedSince++
		if r.held.tryAdd(l) {
			return nil
		}
	}
	r.Report.LookedAt++
	r.Report.Letters = max(r.Report.Letters, r.Report.LookedAt)
	switch {
	case isNew:
	case l.Queue != r.queue.Name:
		r.Report.OtherQueues++
	case !r.options.selects(l):
		r.Report.NotSelected++
	case r.options.DryRun:
		r.selected++
		r.Report.count(l, r.queue.Dedup.Retention)
		r.out.printLetter(l)
	default:
		return r.putBackOrDelete(ctx, abortCtx, l)
	}
	if r.held.tryAdd(l) {
		return nil
	}
	return r.moveToEnd(ctx, abortCtx, l)
}

func (r *Redrive) putBackOrDelete(ctx, abortCtx context.Context, l republish.DeadLetter) error {
	if err := r.waitForRate(ctx); err != nil {
		return err
	}
	r.selected++
	if r.options.Delete {
		return r.settleLetter(publishResult{letter: l})
	}
	r.startPublish(abortCtx, l, r.queue.Name, l.Redriven())
	return nil
}

func (r *Redrive) moveToEnd(ctx, abortCtx context.Context, letters ...republish.DeadLetter) error {
	for _, l := range letters {
		if err := r.waitForSlot(ctx); err != nil {
			return err
		}
		r.startPublish(abortCtx, l, r.queue.DeadLetterQueue, l.Moved())
	}
	return nil
}

// startPublish publishes m, the copy of l, in the background. awaitEvent receives the result.
func (r *Redrive) startPublish(abortCtx context.Context, l republish.DeadLetter, queue string, m broker.Publishing) {
	r.inFlight++
	go func() {
		err := r.publisher.Publish(abortCtx, broker.Destination{Queue: queue}, m)
		r.results <- publishResult{letter: l, moved: queue == r.queue.DeadLetterQueue, err: err}
	}()
}

func (r *Redrive) waitForRate(ctx context.Context) error {
	if r.options.Rate == 0 {
		return nil
	}
	timer := time.After(time.Until(r.next))
	for due := false; !due; due = !time.Now().Before(r.next) {
		if err := r.awaitEvent(ctx, timer); err != nil {
			return err
		}
	}
	r.next = time.Now().Add(time.Duration(float64(time.Second) / r.options.Rate))
	return nil
}

// waitForSlot returns when another publish may start. With a rate limit there is one at a time, which keeps the order.
func (r *Redrive) waitForSlot(ctx context.Context) error {
	slots := 1
	if r.options.Rate == 0 && !r.options.DryRun {
		slots = maxInFlight
	}
	for r.inFlight >= slots {
		if err := r.awaitEvent(ctx, nil); err != nil {
			return err
		}
	}
	if ctx.Err() != nil {
		return errInterrupted
	}
	return nil
}

func (r *Redrive) awaitEvent(ctx context.Context, timer <-chan time.Time) error {
	select {
	case result := <-r.results:
		r.inFlight--
		return r.settleLetter(result)
	case <-r.progress:
		r.out.printProgress(&r.Report, time.Since(r.start))
	case <-timer:
	case <-ctx.Done():
		return errInterrupted
	}
	return nil
}

// settleLetter acknowledges a dead letter, unless publishing its copy failed.
func (r *Redrive) settleLetter(p publishResult) error {
	if p.err != nil {
		return fmt.Errorf("dead letter %s stays where it is: %w", answer.DisplayID(p.letter.ID), p.err)
	}
	if err := r.source.Ack(p.letter.DeliveryTag); err != nil {
		return fmt.Errorf("acknowledge dead letter %s, which is now in both queues: %w", answer.DisplayID(p.letter.ID), err)
	}
	r.unacked--
	if p.moved {
		r.Report.MovedToEnd++
	} else {
		r.Report.count(p.letter, r.queue.Dedup.Retention)
	}
	return nil
}
