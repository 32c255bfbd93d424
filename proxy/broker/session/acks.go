package session

import (
	"slices"
	"sort"
	"time"
)

// ackBatcher turns finished deliveries into as few acks as is safe. An ack with `multiple` settles every outstanding tag
// up to its own, so only a contiguous prefix may share one.
type ackBatcher struct {
	low      uint64              // every tag up to this one is settled
	finished map[uint64]struct{} // above low, still to be acked
	skipped  tagRuns             // above low, already settled singly
	pinned   map[uint64]struct{} // unsettled for long, though counted as skipped: no ack with `multiple` is safe
	buffer   []uint64            // reused by singles
}

func newAckBatcher() *ackBatcher {
	return &ackBatcher{finished: map[uint64]struct{}{}, pinned: map[uint64]struct{}{}}
}

func (b *ackBatcher) finish(tag uint64) { b.finished[tag] = struct{}{} }
func (b *ackBatcher) waiting() int      { return len(b.finished) }

// skip notes that a delivery has been settled singly.
func (b *ackBatcher) skip(tag uint64) {
	if b.isPinned(tag) {
		delete(b.pinned, tag)
	} else {
		b.skipped.add(tag)
	}
}

// pin lets low pass an unsettled delivery, so that the tags behind it do not pile up. Only skip may follow for this tag.
func (b *ackBatcher) pin(tag uint64) {
	if !b.isPinned(tag) {
		b.skipped.add(tag)
		b.pinned[tag] = struct{}{}
	}
}

func (b *ackBatcher) isPinned(tag uint64) bool {
	_, ok := b.pinned[tag]
	return ok
}

// prefix removes the tags below the first open delivery. It returns the highest that needs an ack, and how many do.
func (b *ackBatcher) prefix() (tag uint64, acks int) {
	for {
		next := b.low + 1
		if _, ok := b.finished[next]; ok {
			delete(b.finished, next)
			b.low, tag, acks = next, next, acks+1
		} else if len(b.skipped) > 0 && b.skipped[0].first <= next {
			b.low = max(b.low, b.skipped[0].last)
			b.skipped = slices.Delete(b.skipped, 0, 1)
		} else {
			return tag, acks
		}
	}
}

// singles removes all finished tags and returns them in order, to be acked one by one.
func (b *ackBatcher) singles() []uint64 {
	b.buffer = b.buffer[:0]
	for tag := range b.finished {
		b.buffer = append(b.buffer, tag)
	}
	clear(b.finished)
	slices.Sort(b.buffer)
	for _, tag := range b.buffer {
		b.skip(tag)
	}
	return b.buffer
}

// tagRuns is a set of tags as ascending runs. Only an unsettled delivery separates two runs, so the prefetch bounds their number.
type tagRuns []tagRun

type tagRun struct{ first, last uint64 }

func (r *tagRuns) add(tag uint64) {
	runs := *r
	i := sort.Search(len(runs), func(i int) bool { return runs[i].last+1 >= tag })
	switch {
	case i == len(runs) || tag+1 < runs[i].first:
		*r = slices.Insert(runs, i, tagRun{tag, tag})
	case i+1 < len(runs) && tag+1 == runs[i+1].first:
		runs[i].last = runs[i+1].last
		*r = slices.Delete(runs, i+1, i+2)
	default:
		runs[i] = tagRun{min(runs[i].first, tag), max(runs[i].last, tag)}
	}
}

const (
	burstLimit  = 32
	burstWindow = 250 * time.Millisecond // what a healthy broker needs for burstLimit settlements
)

// burst counts recent settlements. While more than burstLimit commands wait for a quorum queue, RabbitMQ buffers further
// ones in the channel, and drops them if the channel closes. A client cannot see this, because calls are still answered
// (https://github.com/rabbitmq/rabbitmq-server/blob/main/deps/rabbit/src/rabbit_fifo_client.erl).
//
// An ordered session cannot end that backlog with a cancel, which would lose the order. So after a burst it waits up to half a
// second before it closes. If an ack is dropped all the same, the record in the store covers the redelivery.
type burst struct {
	began time.Time
	count int
	until time.Time // when the previous burst will have been applied
}

func (b *burst) add(now time.Time) {
	if now.Sub(b.began) > burstWindow {
		*b = burst{began: now, until: now.Add(b.closeDelay(now))}
	}
	b.count++
}

// closeDelay is how long the channel must stay open for the queue to apply what was sent.
func (b *burst) closeDelay(now time.Time) time.Duration {
	until := b.until
	if b.count > burstLimit/2 {
		until = b.began.Add(2 * burstWindow)
	}
	return max(0, until.Sub(now))
}
