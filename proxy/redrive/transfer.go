package redrive

import (
	"context"
	"errors"
	"fmt"
	"time"

	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/broker/publish"
	"rabbitonce/proxy/republish"
)

const (
	// maxInFlight is the number of concurrent publishes when there is no rate limit.
	maxInFlight = 4
	// maxReadAhead is the most dead letters that are requested at once.
	maxReadAhead = 1000
)

type publishResult struct {
	letter republish.DeadLetter
	err    error
}

// transfer handles the dead letters and waits for all publishes. ctx stops the reading; abortCtx also cancels the publishes.
func (r *Redrive) transfer(ctx, abortCtx context.Context) error {
	r.start, r.progress = time.Now(), time.Tick(time.Second)
	r.results = make(chan publishResult, maxInFlight)
	err := errors.Join(r.readLetters(ctx, abortCtx), r.keepUnread(abortCtx), r.moveToEnd(abortCtx))
	for r.inFlight > 0 {
		err = errors.Join(err, r.awaitEvent(context.WithoutCancel(ctx), nil))
	}
	err = errors.Join(err, r.flushAcks(abortCtx))
	if r.stuck > 0 {
		err = errors.Join(err, fmt.Errorf("%d of the compressed dead letters could not be put back: %w", r.stuck, r.whyStuck))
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
		if err := r.keep(abortCtx, r.held.takeExpired()...); err != nil {
			return err
		}
		if err := r.readAhead(abortCtx, total-r.Report.LookedAt); err != nil {
			return err
		}
		d, ok, err := r.source.Take()
		if err != nil || !ok {
			return err
		}
		r.unacked++
		if r.Report.Letters == 0 { // so does a busy one, but a get has the true count
			total += int(d.MessageCount)
		}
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
		if r.tryHold(l) {
			return nil
		}
	}
	r.Report.LookedAt++
	r.Report.Letters = max(r.Report.Letters, r.Report.LookedAt)
	switch {
	case isNew:
	case l.Queue != r.queue.Name:
		r.Report.OtherQueues++
	case !r.options.selects(l), r.options.Delete && !r.options.DryRun && !r.bodies.has(l):
		r.Report.NotSelected++
	case r.options.DryRun:
		if r.options.Delete {
			r.bodies.add(l)
		}
		r.selected++
		r.Report.count(l, r.queue.Dedup.Retention)
		if err := r.out.printLetter(l); err != nil {
			return errors.Join(err, r.keep(abortCtx, l))
		}
	default:
		return r.putBackOrDelete(ctx, abortCtx, l)
	}
	r.skipped++
	return r.keep(abortCtx, l)
}

func (r *Redrive) putBackOrDelete(ctx, abortCtx context.Context, l republish.DeadLetter) error {
	r.skipped = 0
	if err := r.moveToEnd(abortCtx); err != nil { // they must not wait for the rate
		return err
	}
	if err := r.waitForRate(ctx); err != nil {
		return errors.Join(err, r.keep(abortCtx, l))
	}
	r.selected++
	if r.options.Delete {
		return r.settleLetter(publishResult{letter: l})
	}
	if republish.IsCompressed(l.Delivery) {
		return r.putBackCompressed(abortCtx, l)
	}
	r.inFlight++
	go func() {
		r.results <- publishResult{l, r.publisher.Publish(abortCtx, broker.Destination{Queue: r.queue.Name}, l.Redriven())}
	}()
	for len(l.Body) > maxBatchBytes && r.inFlight > 0 { // only one large body is in memory at a time
		if err := r.awaitEvent(ctx, nil); err != nil {
			return err
		}
	}
	return nil
}

// putBackCompressed publishes the original body. If that is damaged or still too large, l stays and the run goes on.
func (r *Redrive) putBackCompressed(abortCtx context.Context, l republish.DeadLetter) error {
	whole, err := l.Decompressed()
	if err == nil {
		err = r.publisher.Publish(abortCtx, broker.Destination{Queue: r.queue.Name}, whole.Redriven())
		if !errors.Is(err, publish.ErrTooLarge) {
			return r.settleLetter(publishResult{l, err})
		}
	}
	r.stuck++
	r.whyStuck = fmt.Errorf("%s: %w", answer.DisplayID(l.ID), err)
	return r.keep(abortCtx, l)
}

// readAhead requests as many dead letters as were skipped in a row. Any of them may be selected, and its ack then waits for the
// others, so they are no more than the rate allows in a few seconds. Once dead letters stay, even a single one is requested this way,
// because only those return in order.
//
// The last dead letter is requested alone, after all moves: reading it flushes their acks.
func (r *Redrive) readAhead(abortCtx context.Context, left int) error {
	if r.kept == 0 && !r.options.DryRun {
		return nil
	}
	if left == 1 {
		if err := r.moveToEnd(abortCtx); err != nil {
			return err
		}
	}
	n := min(r.skipped, left-1, maxReadAhead)
	if r.options.Rate > 0 && !r.options.DryRun {
		n = int(min(float64(n), 5*r.options.Rate))
	}
	return r.source.ReadAhead(max(n, 1))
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
	if r.options.Rate == 0 {
		slots = maxInFlight
	}
	for r.inFlight >= slots {
		if err := r.awaitEvent(ctx, nil); err != nil {
			return err
		}
	}
	select {
	case <-r.progress:
		r.out.printProgress(&r.Report, time.Since(r.start))
	default:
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
	r.Report.count(p.letter, r.queue.Dedup.Retention)
	return nil
}
