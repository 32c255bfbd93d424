package session

import (
	"slices"
	"sort"
)

// ackBatcher turns finished deliveries into as few acks as is safe. An ack with `multiple` settles every outstanding
// tag up to its own, so only a contiguous prefix of the tags may share an ack.
type ackBatcher struct {
	settledUpTo   uint64              // every tag up to this one is settled or pinned
	finished      map[uint64]struct{} // higher tags that are still to be acked
	settledSingly tagRuns             // higher tags that are already settled or pinned
	pinned        map[uint64]struct{} // unsettled for long; while there are any, no ack with `multiple` is safe
	buffer        []uint64            // reused by takeSingles
}

func newAckBatcher() *ackBatcher {
	return &ackBatcher{finished: map[uint64]struct{}{}, pinned: map[uint64]struct{}{}}
}

// finish notes that a delivery is ready to be acked.
func (b *ackBatcher) finish(tag uint64) { b.finished[tag] = struct{}{} }

// waiting returns how many finished deliveries wait for their ack.
func (b *ackBatcher) waiting() int { return len(b.finished) }

// markSettled notes that a delivery has been settled singly.
func (b *ackBatcher) markSettled(tag uint64) {
	if b.isPinned(tag) {
		delete(b.pinned, tag) // pin has already counted it as settled
		return
	}
	b.settledSingly.add(tag)
}

// pin notes that a delivery will stay unsettled for long. Its tag is counted as settled, so that the tags behind it do
// not pile up. The delivery must later be settled singly, with markSettled.
func (b *ackBatcher) pin(tag uint64) {
	if !b.isPinned(tag) {
		b.settledSingly.add(tag)
		b.pinned[tag] = struct{}{}
	}
}

func (b *ackBatcher) isPinned(tag uint64) bool {
	_, ok := b.pinned[tag]
	return ok
}

// takePrefix removes all tags below the first delivery that is still in flight. It returns the highest removed tag that
// needs an ack, and how many removed tags need one.
func (b *ackBatcher) takePrefix() (highest uint64, count int) {
	for {
		next := b.settledUpTo + 1
		_, isFinished := b.finished[next]

		switch {
		case isFinished:
			delete(b.finished, next)
			b.settledUpTo = next
			highest = next
			count++

		case len(b.settledSingly) > 0 && b.settledSingly[0].first <= next: // pass over a run that needs no ack
			b.settledUpTo = max(b.settledUpTo, b.settledSingly[0].last)
			b.settledSingly = slices.Delete(b.settledSingly, 0, 1)

		default:
			return highest, count
		}
	}
}

// takeSingles removes all finished tags and returns them in order, to be acked one by one. The result is valid until
// the next call.
func (b *ackBatcher) takeSingles() []uint64 {
	b.buffer = b.buffer[:0]
	for tag := range b.finished {
		b.buffer = append(b.buffer, tag)
	}
	clear(b.finished)

	slices.Sort(b.buffer)
	for _, tag := range b.buffer {
		b.markSettled(tag)
	}
	return b.buffer
}

// tagRuns is a set of tags, stored as ascending runs. Only an unsettled delivery separates two runs, so the prefetch
// bounds their number.
type tagRuns []tagRun

// tagRun is a range of consecutive tags, including both ends.
type tagRun struct {
	first uint64
	last  uint64
}

// add inserts a tag, and merges runs that become adjacent.
func (r *tagRuns) add(tag uint64) {
	runs := *r

	// Find the first run that ends right before tag, or later.
	i := sort.Search(len(runs), func(i int) bool { return runs[i].last+1 >= tag })

	switch {
	case i == len(runs) || tag+1 < runs[i].first: // tag touches no run
		*r = slices.Insert(runs, i, tagRun{first: tag, last: tag})

	case i+1 < len(runs) && tag+1 == runs[i+1].first: // tag closes the gap between two runs
		runs[i].last = runs[i+1].last
		*r = slices.Delete(runs, i+1, i+2)

	default: // tag extends one run
		runs[i].first = min(runs[i].first, tag)
		runs[i].last = max(runs[i].last, tag)
	}
}
