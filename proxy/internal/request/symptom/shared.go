package symptom

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"rabbitonce/dedup"
)

const (
	// sharedSlots is the number of memos in which the replicas list parked messages, one in each, from the first memo on.
	sharedSlots = 2 * MaxLateCount
	// sharedFor is how long a memo outlasts the return of its message, which may then wait behind a backlog.
	sharedFor = time.Hour
)

// exchange compares the parked messages with the store, and shares them with the other replicas. While the store fails,
// nothing changes.
//
// Replicas that write at the same time can overwrite each other's memos. Each still knows its own messages, and writes
// them again in the next round.
func (q *Queue) exchange(ctx context.Context) {
	memos, err := q.readMemos(ctx)
	if err != nil {
		return
	}

	var listed []work
	for _, text := range memos {
		if w, ok := decodeWork(text, q.opts.KeyBase); ok {
			listed = append(listed, w)
		}
	}

	superseded, err := q.findSuperseded(ctx, slices.Concat(listed, q.recordedParked()))
	if err != nil {
		return
	}

	q.merge(listed, superseded)
	q.writeMemos(ctx, memos, selectShared(q.recordedParked()))
}

func slotName(slot int) string { return "late:" + strconv.Itoa(slot) }

// readMemos returns the text of each slot. If the first is empty, as it usually is, it reads no other.
func (q *Queue) readMemos(ctx context.Context) ([]string, error) {
	first, err := q.opts.Memos.Read(ctx, slotName(0))
	if err != nil || first[0] == "" {
		return make([]string, sharedSlots), err
	}

	names := make([]string, sharedSlots)
	for slot := range names {
		names[slot] = slotName(slot)
	}
	return q.opts.Memos.Read(ctx, names...)
}

// writeMemos lists the messages in the slots whose current text differs.
func (q *Queue) writeMemos(ctx context.Context, current []string, shared []work) {
	shared = slices.DeleteFunc(shared, func(w work) bool { return len(w.encode(q.opts.KeyBase)) > dedup.MaxMemo })

	for slot := range sharedSlots {
		text := "" // deletes the memo
		keep := sharedFor
		if slot < len(shared) {
			text = shared[slot].encode(q.opts.KeyBase)
			keep += shared[slot].step
		}
		if text == current[slot] {
			continue
		}

		if err := q.opts.Memos.Put(ctx, slotName(slot), text, keep); err != nil {
			return
		}
	}
}

// recordedParked returns the parked messages that have a record, oldest first.
func (q *Queue) recordedParked() []work {
	q.mu.Lock()
	defer q.mu.Unlock()

	return slices.DeleteFunc(slices.Clone(q.ledger.parked), func(w work) bool { return !w.recorded })
}

// findSuperseded returns those messages that have been finished or attempted since they were parked. The replica that
// made the attempt knows whether they are still late.
func (q *Queue) findSuperseded(ctx context.Context, parked []work) (map[work]bool, error) {
	if len(parked) == 0 {
		return nil, nil
	}

	keys := make([]string, len(parked))
	for i, w := range parked {
		keys[i] = w.key
	}
	sightings, errs := q.opts.Store.LookAll(ctx, keys)

	superseded := map[work]bool{}
	for i, w := range parked {
		if errs[i] != nil && !errors.Is(errs[i], dedup.ErrForeignRecord) {
			return nil, errs[i]
		}

		record := sightings[i].Record
		isUnfinished := record.State == dedup.StateWaiting || record.State == dedup.StateProcessing
		superseded[w] = !isUnfinished || record.Attempts > w.attempts
	}
	return superseded, nil
}

// merge drops the superseded messages, and adopts the listed ones that can still be in a queue.
func (q *Queue) merge(listed []work, superseded map[work]bool) {
	q.mu.Lock()
	defer q.mu.Unlock()

	q.ledger.dropParked(func(w work) bool { return superseded[w] })

	for _, w := range listed {
		if !superseded[w] && !q.waitQueues.latest.rulesOut(w) {
			q.ledger.adopt(w)
			q.waitQueues.noteUse(w.step, w.parkedAt)
		}
	}
}

// selectShared chooses from the parked messages, which are sorted oldest first. It takes enough of the oldest for the
// count of late messages, and then those that are still away when all before them have returned.
func selectShared(parked []work) (shared []work) {
	const spacing = time.Minute // lets the remaining slots cover the longest default step of RETRY_BACKOFF

	var lastReturn time.Time
	for _, w := range parked {
		returnsLater := w.returnsAt().Sub(lastReturn) >= spacing
		if len(shared) < MaxLateCount || returnsLater {
			shared = append(shared, w)
		}
		if returnsLater {
			lastReturn = w.returnsAt()
		}
	}
	return shared
}

// encode returns the text of a parked message's memo. It leaves out keyBase, with which every key of the queue begins.
func (w work) encode(keyBase string) string {
	return fmt.Sprintf("%d %d %d %d|%s",
		w.since.UnixMilli(), w.parkedAt.UnixMilli(), w.step, w.attempts, strings.TrimPrefix(w.key, keyBase))
}

// decodeWork undoes encode. It returns false for an empty or unreadable text.
func decodeWork(text, keyBase string) (work, bool) {
	numbers, key, _ := strings.Cut(text, "|")
	w := work{key: keyBase + key, recorded: true}

	var sinceMillis, parkedMillis int64
	if _, err := fmt.Sscan(numbers, &sinceMillis, &parkedMillis, &w.step, &w.attempts); err != nil {
		return work{}, false
	}

	w.since = time.UnixMilli(sinceMillis)
	w.parkedAt = time.UnixMilli(parkedMillis)
	return w, true
}
