package redrive

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"rabbitonce/dedup/id"
	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/republish"
)

// letterShelf is the dead-letter queue. A letter that was taken stays unacknowledged until it is acknowledged or all are
// given back. It is used by one goroutine.
type letterShelf interface {
	Take() (d *broker.Delivery, ok bool, err error) // ok is false when none is ready
	Ack(tag uint64) error
}

// letterPress publishes a letter and returns when the broker has confirmed it. It is safe for concurrent use.
type letterPress interface {
	Publish(ctx context.Context, to broker.Destination, m broker.Publishing) error
}

// What is not put back is held unacknowledged until the end, so that it is not taken again and goes back to its place. There is a bound,
// on how much, and on how long (half of the broker's usual acknowledgement timeout, with room): beyond it letters move
// to the end of their queue instead.
const (
	mostHeld      = 5000
	mostHeldBytes = 64 << 20
	longestHeld   = 10 * time.Minute
)

// redriveWidth is how many publishes are under way at once when there is no rate.
const redriveWidth = 4

var errInterrupted = errors.New("interrupted: nothing is lost, run it again for the rest")

// redrive puts letters back to work: each is published to its queue, confirmed, and only then acknowledged. run is its
// only goroutine but for the publishes under way, for which it waits.
type Redrive struct {
	selection
	DeadQueue string
	identify  func(id.Envelope) string
	retention time.Duration // of records
	total     int           // how many letters were there at the start: no more of them are looked at, so that it ends
	limit     int           // how many go back; 0 is all
	rate      float64       // how many go back a second; 0 is as fast as they are confirmed, and not in order
	dry       bool          // nothing goes back
	delete    bool          // letters are deleted instead
	shelf     letterShelf
	press     letterPress
	list      func(republish.DeadLetter) // told of each letter that would go back; nil unless dry
	progress  func(Report)               // told about once a second

	Report   Report
	began    time.Time
	started  int              // publishes to the source queue, confirmed or under way
	underWay int              // publishes under way
	unacked  int              // letters taken and not acknowledged
	results  chan publication // has room for all of them
	workers  sync.WaitGroup
	next     time.Time // when the rate allows the next one
	tick     <-chan time.Time

	held      []republish.DeadLetter
	heldBytes int
	heldSince time.Time // when the first one was
	rotating  bool      // nothing is held any more: what is not put back moves
}

// publication is a publish that has ended.
type publication struct {
	letter republish.DeadLetter
	move   bool // to the end of the dead-letter queue
	err    error
}

// run looks at every letter that was there at the start. The end of ctx ends it after the publishes under way, the end
// of hard ends those too. Whatever it returns, every letter is in one of the two queues, at worst in both.
func (r *Redrive) run(ctx, hard context.Context) error {
	r.began = time.Now()
	r.results = make(chan publication, redriveWidth)
	defer r.workers.Wait()
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	r.tick = tick.C
	err := r.work(ctx, hard)
	for r.underWay > 0 {
		err = errors.Join(err, r.await(context.WithoutCancel(ctx), nil))
	}
	return err
}

func (r *Redrive) work(ctx, hard context.Context) error {
	for r.Report.LookedAt < r.total && (r.limit == 0 || r.started < r.limit) {
		if err := r.waitForRoom(ctx); err != nil {
			return err
		}
		if err := r.releaseOld(ctx, hard); err != nil {
			return err
		}
		d, ok, err := r.shelf.Take()
		if err != nil || !ok {
			return err
		}
		r.unacked++
		if err := r.handle(ctx, hard, republish.ReadDeadLetter(d, r.identify)); err != nil {
			return err
		}
	}
	return nil
}

// handle does with a letter what is to be done with it. One that died since the start stays: with a priority it comes
// before the others, again and again. It counts as one of them only when it cannot be held, so that there is an end.
func (r *Redrive) handle(ctx, hard context.Context, l republish.DeadLetter) error {
	since := l.DeadAt.After(r.began)
	if since {
		r.Report.DiedSince++
	}
	if since && r.canHold(l) {
		r.hold(l)
		return nil
	}
	r.Report.LookedAt++
	r.Report.Letters = max(r.Report.Letters, r.Report.LookedAt)
	if since {
		return r.move(ctx, hard, l)
	}
	switch r.judge(l) {
	case selectedOther:
		r.Report.OtherQueues++
		return r.leave(ctx, hard, l)
	case selectedStays:
		r.Report.NotSelected++
		return r.leave(ctx, hard, l)
	}
	if r.dry {
		r.Report.count(l, r.retention)
		r.list(l)
		r.started++
		return r.leave(ctx, hard, l)
	}
	if err := r.pace(ctx); err != nil {
		return err
	}
	r.started++
	r.publish(hard, l, false)
	return nil
}

// pace waits until the rate allows one more.
func (r *Redrive) pace(ctx context.Context) error {
	if r.rate == 0 {
		return nil
	}
	timer := time.NewTimer(time.Until(r.next))
	defer timer.Stop()
	for due := false; !due; due = time.Now().Compare(r.next) >= 0 {
		if err := r.await(ctx, timer.C); err != nil {
			return err
		}
	}
	r.next = time.Now().Add(time.Duration(float64(time.Second) / r.rate))
	return nil
}

// leave holds a letter that does not go back, or moves it to the end of its queue.
func (r *Redrive) leave(ctx, hard context.Context, l republish.DeadLetter) error {
	if !r.canHold(l) {
		return r.move(ctx, hard, l)
	}
	r.hold(l)
	return nil
}

// canHold is false when too much is held, and when the broker has seen a letter come back so often that one more time
// could drop it.
func (r *Redrive) canHold(l republish.DeadLetter) bool {
	full := len(r.held) >= mostHeld || r.heldBytes+len(l.Body) > mostHeldBytes
	return !r.rotating && !full && broker.DeliveryCount(l.Delivery) < broker.ReturnsLimit
}

func (r *Redrive) hold(l republish.DeadLetter) {
	if len(r.held) == 0 {
		r.heldSince = time.Now()
	}
	r.held = append(r.held, l)
	r.heldBytes += len(l.Body)
}

// releaseOld moves what has been held for long, before the broker takes it for forgotten and closes the channel. From
// then on letters move at once, which keeps them in order.
func (r *Redrive) releaseOld(ctx, hard context.Context) error {
	if len(r.held) == 0 || time.Since(r.heldSince) < longestHeld {
		return nil
	}
	r.rotating = true
	old := r.held
	r.held, r.heldBytes = nil, 0
	for _, l := range old {
		if err := r.move(ctx, hard, l); err != nil {
			return err
		}
	}
	return nil
}

func (r *Redrive) move(ctx, hard context.Context, l republish.DeadLetter) error {
	if err := r.waitForRoom(ctx); err != nil {
		return err
	}
	r.publish(hard, l, true)
	return nil
}

// waitForRoom returns when one more publish may be under way: with a rate there is one at a time, in order.
func (r *Redrive) waitForRoom(ctx context.Context) error {
	width := 1
	if r.rate == 0 && !r.dry {
		width = redriveWidth
	}
	for r.underWay >= width {
		if err := r.await(ctx, nil); err != nil {
			return err
		}
	}
	if ctx.Err() != nil {
		return errInterrupted
	}
	return nil
}

// publish begins to publish a letter; its result comes to await.
func (r *Redrive) publish(hard context.Context, l republish.DeadLetter, move bool) {
	to, sent := broker.Destination{Queue: r.Queue}, l.Redriven
	if move {
		to, sent = broker.Destination{Queue: r.DeadQueue}, l.Moved
	}
	r.underWay++
	if r.delete && !move {
		r.results <- publication{letter: l}
		return
	}
	r.workers.Go(func() {
		r.results <- publication{letter: l, move: move, err: r.press.Publish(hard, to, sent())}
	})
}

// await waits for one thing: a publish that ends, the next progress, until, or the end of ctx.
func (r *Redrive) await(ctx context.Context, until <-chan time.Time) error {
	select {
	case p := <-r.results:
		return r.conclude(p)
	case <-r.tick:
		r.progress(r.Report)
	case <-until:
	case <-ctx.Done():
		return errInterrupted
	}
	return nil
}

// conclude acknowledges a letter whose copy is confirmed. One whose copy is not stays where it is.
func (r *Redrive) conclude(p publication) error {
	r.underWay--
	if p.err != nil {
		return fmt.Errorf("letter %s stays where it is: %w", answer.DisplayID(p.letter.ID), p.err)
	}
	if err := r.shelf.Ack(p.letter.DeliveryTag); err != nil {
		return fmt.Errorf("acknowledge letter %s, which is in both queues now: %w", answer.DisplayID(p.letter.ID), err)
	}
	r.unacked--
	if p.move {
		r.Report.MovedToEnd++
	} else {
		r.Report.count(p.letter, r.retention)
	}
	return nil
}
