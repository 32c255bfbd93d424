package redrive

import (
	"context"
	"errors"
	"fmt"
	"time"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/republish"
)

// Dead letters that stay are held unacknowledged until the run ends, so that they are read only once and keep their position.
// A long run must move them to the end of their queue before the broker's acknowledgement timeout, so it keeps them in memory.
// Beyond these limits, it moves them at once.
const (
	maxHeld      = 2000
	maxHeldBytes = 4 << 20
	maxHeldTime  = 10 * time.Minute // well below the default timeout
)

// maxBatchBytes bounds the dead letters that are moved together.
const maxBatchBytes = 1 << 20

// letterList is dead letters in memory.
type letterList struct {
	letters []republish.DeadLetter
	bytes   int
}

func (s *letterList) add(l republish.DeadLetter) {
	s.letters = append(s.letters, l)
	s.bytes += broker.Footprint(l.Delivery)
}

type heldLetters struct {
	letterList
	since   time.Time
	expired bool // maxHeldTime has passed: no further dead letter is held
}

// takeExpired gives up all dead letters once maxHeldTime has passed, before the broker closes the channel.
func (h *heldLetters) takeExpired() (letters []republish.DeadLetter) {
	if len(h.letters) > 0 && time.Since(h.since) >= maxHeldTime {
		letters, *h = h.letters, heldLetters{expired: true}
	}
	return letters
}

// isShort reports whether the options leave so little to publish that the run ends long before maxHeldTime.
func (o *Options) isShort() bool {
	return o.DryRun || len(o.IDs) > 0 && (o.Rate == 0 || float64(len(o.IDs))/o.Rate < time.Minute.Seconds())
}

// tryHold holds l, unless a limit is reached or the broker could drop l when it is returned once more.
func (r *Redrive) tryHold(l republish.DeadLetter) bool {
	h := &r.held
	switch {
	case broker.DeliveryCount(l.Delivery) >= broker.ReturnsLimit:
		return false
	case r.options.isShort() && !l.DeadAt.After(r.start): // new dead letters are limited, so that the run ends
		return true
	case h.expired || len(h.letters) >= maxHeld || h.bytes+broker.Footprint(l.Delivery) > maxHeldBytes:
		return false
	case len(h.letters) == 0:
		h.since = time.Now()
	}
	h.add(l)
	return true
}

// followsMoved reports whether a dead letter that stays must be moved to remain behind those that were. That keeps the order only
// if the run reads the whole queue.
func (r *Redrive) followsMoved() bool { return r.options.Limit == 0 && r.Report.MovedToEnd > 0 }

// keep holds or moves dead letters that stay.
func (r *Redrive) keep(abortCtx context.Context, letters ...republish.DeadLetter) error {
	for _, l := range letters {
		if r.kept++; !r.followsMoved() && r.tryHold(l) {
			continue
		}
		if r.toMove.bytes+broker.Footprint(l.Delivery) > maxBatchBytes { // a large one goes alone: the broker may refuse its size
			if err := r.moveToEnd(abortCtx); err != nil {
				return err
			}
		}
		r.toMove.add(l)
	}
	if r.toMove.bytes < maxBatchBytes && r.Report.MovedToEnd > 0 { // the first goes alone: if moving fails, few others are returned
		return nil
	}
	return r.moveToEnd(abortCtx)
}

// keepUnread takes what was read ahead when a run ends early. Its return counts towards a delivery limit like any other.
func (r *Redrive) keepUnread(abortCtx context.Context) (moveErr error) {
	for {
		d, err := r.source.TakeAhead()
		if d == nil || err != nil {
			return errors.Join(moveErr, err)
		}
		if r.unacked++; moveErr == nil {
			moveErr = r.keepUnlisted(abortCtx, d)
		}
	}
}

// keepUnlisted keeps a dead letter that the run does not look at.
func (r *Redrive) keepUnlisted(abortCtx context.Context, d *broker.Delivery) error {
	if broker.DeliveryCount(d) < broker.ReturnsLimit {
		return nil
	}
	return r.keep(abortCtx, republish.ReadDeadLetter(d, republish.Identifier(r.queue.Dedup)))
}

// flushAcks reads on until closing the source loses no ack. That takes at most two dead letters.
func (r *Redrive) flushAcks(abortCtx context.Context) error {
	for !r.source.CanClose() {
		d, ok, err := r.source.Take()
		if err != nil {
			return fmt.Errorf("the last acknowledgements may be lost, which leaves copies: %w", err)
		}
		if !ok {
			continue
		}
		r.unacked++
		if err := errors.Join(r.keepUnlisted(abortCtx, d), r.moveToEnd(abortCtx)); err != nil {
			return err
		}
	}
	return nil
}

// moveToEnd publishes r.toMove to the dead-letter queue, and then acknowledges the originals.
func (r *Redrive) moveToEnd(abortCtx context.Context) error {
	letters := r.toMove.letters
	if len(letters) == 0 {
		return nil
	}
	r.toMove = letterList{}
	copies := make([]broker.Publishing, len(letters))
	for i, l := range letters {
		copies[i] = l.Moved()
	}
	if err := r.publisher.PublishAll(abortCtx, r.queue.DeadLetterQueue, copies); err != nil {
		return fmt.Errorf("%d dead letter(s) stay where they are, and may have a copy at the end of the queue: %w", len(letters), err)
	}
	for _, l := range letters {
		if err := r.source.Ack(l.DeliveryTag); err != nil {
			return fmt.Errorf("acknowledge dead letters that now have a copy at the end of the queue: %w", err)
		}
		r.unacked--
		r.Report.MovedToEnd++
	}
	return nil
}
