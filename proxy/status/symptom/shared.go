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
// no message is dropped, and none counts as due.
//
// Replicas that write at the same time can overwrite each other's memos. Each still knows its own messages, and writes
// them again at the next Update.
func (q *Queue) exchange(ctx context.Context) {
	memos, err := q.readMemos(ctx)
	if err != nil {
		q.merge(nil, nil)
		return
	}

	var listed []work
	for _, text := range memos {
		if w, ok := decodeWork(text, q.opts.KeyBase); ok {
			listed = append(listed, w)
		}
	}

	found, err := q.readRecords(ctx, slices.Concat(listed, q.toRead()))
	if err != nil {
		q.merge(nil, nil)
		return
	}

	q.merge(listed, found)
	q.writeMemos(ctx, memos, selectShared(q.shareable()))
	q.reportMissing(ctx)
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

func (q *Queue) shareable() []work {
	q.mu.Lock()
	defer q.mu.Unlock()

	return q.ledger.shareable()
}

// toRead returns the parked and absent messages whose records matter now. A task costs no read while it is far from due.
func (q *Queue) toRead() []work {
	q.mu.Lock()
	defer q.mu.Unlock()

	away := slices.Clone(q.ledger.parked)
	for _, a := range q.ledger.absent {
		away = append(away, a.work)
	}

	return slices.DeleteFunc(away, func(w work) bool {
		isAhead := w.returnsEarly() && time.Now().Before(w.since)
		return !w.recorded || isAhead
	})
}

// finding is what its record says about a parked message.
type finding int

const (
	notDue     finding = iota // also if the record was not read
	due                       // the record permits the next attempt
	superseded                // finished or attempted since; the replica that did so knows whether it is still late
)

func judgeRecord(w work, seen dedup.Sighting) finding {
	record := seen.Record
	isUnfinished := record.State == dedup.StateWaiting || record.State == dedup.StateProcessing

	dueAt := record.NotBefore
	if record.State == dedup.StateProcessing {
		dueAt = record.BusyUntil()
	}

	switch {
	case !isUnfinished || record.Attempts > w.attempts:
		return superseded
	case seen.Now.After(dueAt):
		return due
	default:
		return notDue
	}
}

// readRecords returns a finding for each message.
func (q *Queue) readRecords(ctx context.Context, parked []work) (map[work]finding, error) {
	if len(parked) == 0 {
		return nil, nil
	}

	keys := make([]string, len(parked))
	for i, w := range parked {
		keys[i] = w.key
	}
	sightings, errs := q.opts.Store.LookAll(ctx, keys)

	found := map[work]finding{}
	for i, w := range parked {
		if errs[i] != nil && !errors.Is(errs[i], dedup.ErrForeignRecord) {
			return nil, errs[i]
		}

		found[w] = judgeRecord(w, sightings[i])
	}
	return found, nil
}

// merge drops the superseded messages, notes which absent ones are due, and adopts the listed ones that can still be in a queue.
func (q *Queue) merge(listed []work, found map[work]finding) {
	q.mu.Lock()
	defer q.mu.Unlock()

	q.ledger.dropParked(func(w work) bool { return found[w] == superseded })
	q.ledger.dropAbsent(func(a *absence) bool { return found[a.work] == superseded })
	for _, a := range q.ledger.absent {
		a.isDue = found[a.work] == due
	}

	for _, w := range listed {
		if found[w] != superseded && !q.waitQueues.latest.rulesOut(w) {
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
