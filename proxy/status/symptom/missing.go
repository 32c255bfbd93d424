package symptom

import (
	"context"
	"slices"
	"time"
)

// This file finds retries that do not come back. The broker's counts cannot show them: a wait queue counts as empty
// while it keeps messages that are due. But their records stay as they were, although the source queue runs empty.
//
// Only the process that has parked a retry awaits it. A later one cannot know of a cancel, a rollback or a restored
// store before its start, and would advise resending finished work.
//
// So these losses go unreported:
//   - Those before a restart, a pause of all replicas, or the sight of a consumer that is no replica, and those whose
//     record has reached the end of DEDUP_RETENTION. A lasting fault is reported with the next retry.
//   - A single loss among many retries, because only a sample is awaited.
//   - Messages without an unfinished record, such as those that the brake has passed over, and all messages under
//     DEDUP_MODE=observe or DEDUP_ON_STORE_DOWN=forward.
//   - Any in a queue that never runs empty. A lost retry then shows only as late work, and a lost message that the
//     service has scheduled may not show at all.

const (
	// missingAfter outlasts two of the broker's periods of 3 minutes, within which it returns a message that the source
	// queue has once refused.
	missingAfter = 7 * time.Minute
	// longestUnacked is how long another replica can hold a delivery: the broker's default consumer timeout.
	longestUnacked = 30 * time.Minute
)

// absence is an awaited message that a count has ruled out. Usually another replica has it.
type absence struct {
	work
	isDue       bool      // by the latest reading of its record
	missedSince time.Time // when a count first found the source queue empty, although it was due
	isMissing   bool      // it has been reported
}

// isOverdue reports whether an unreported message was missed by this count, and by another at least period before it.
func (a *absence) isOverdue(count reading, period time.Duration) bool {
	if a.isMissing || !a.isDue || a.missedSince.IsZero() {
		return false
	}
	return !count.backlog && count.at.Sub(a.missedSince) >= period
}

// missingFirst keeps what has been reported ahead of all that is only absent.
func missingFirst(a, b *absence) int {
	switch {
	case a.isMissing == b.isMissing:
		return oldestFirst(a.work, b.work)
	case a.isMissing:
		return -1
	default:
		return 1
	}
}

// ruleOut drops the parked messages that a count rules out. Of the awaited ones, it keeps the oldest as absent.
func (l *ledger) ruleOut(count reading) {
	for _, w := range l.parked {
		if w.isAwaited && count.rulesOut(w) {
			l.absent = append(l.absent, &absence{work: w})
		}
	}
	l.dropParked(count.rulesOut)

	slices.SortFunc(l.absent, missingFirst)
	if len(l.absent) > MaxLateCount {
		l.absent = slices.Delete(l.absent, MaxLateCount, len(l.absent))
	}
}

// timeAbsences starts the clock of each due message that a count has missed, and resets it after any doubt.
func (l *ledger) timeAbsences(count reading) {
	shareable := l.shareable()

	for _, a := range l.absent {
		// Another replica can park a message again and leave its record unchanged, as after a lookup or for the brake.
		// Only its memo shows that, and only the oldest messages are sure to get one.
		older, _ := slices.BinarySearchFunc(shareable, a.work, oldestFirst)
		mayLackMemo := older >= MaxLateCount

		switch {
		case !a.isDue || !count.answered || mayLackMemo:
			a.missedSince = time.Time{}
		case a.missedSince.IsZero() && !count.backlog && count.at.After(a.returnsAt()):
			a.missedSince = count.at
		}
	}
}

func (l *ledger) dropAbsent(isOver func(*absence) bool) {
	l.absent = slices.DeleteFunc(l.absent, isOver)
}

// measureMissing returns the age of the oldest missing message, and how many are missing.
func (l *ledger) measureMissing() (lateness time.Duration, missing int) {
	for _, a := range l.absent {
		if a.isMissing {
			lateness = max(lateness, time.Since(a.since))
			missing++
		}
	}
	return lateness, missing
}

// StopAwaitingRetries notes that the messages parked so far need not come back.
func (q *Queue) StopAwaitingRetries() {
	q.mu.Lock()
	defer q.mu.Unlock()

	q.ledger.absent = nil
	for i := range q.ledger.parked {
		q.ledger.parked[i].isAwaited = false
	}
}

// reportMissing reports the messages that have been absent for too long. Their records must just have been read.
func (q *Queue) reportMissing(ctx context.Context) {
	if !q.hasOverdue() {
		return
	}

	period := missingAfter
	if q.opts.PeersMayHoldMessages(ctx) {
		period = longestUnacked
	}

	for _, key := range q.markMissing(period) {
		q.opts.Log.Warn("a retry has not come back", "key", key)
	}
}

func (q *Queue) hasOverdue() bool {
	q.mu.Lock()
	defer q.mu.Unlock()

	return slices.ContainsFunc(q.ledger.absent, func(a *absence) bool { return a.isOverdue(q.waitQueues.latest, missingAfter) })
}

// markMissing marks the messages that are overdue by period, and returns their keys.
func (q *Queue) markMissing(period time.Duration) (keys []string) {
	q.mu.Lock()
	defer q.mu.Unlock()

	for _, a := range q.ledger.absent {
		if a.isOverdue(q.waitQueues.latest, period) {
			a.isMissing = true
			keys = append(keys, a.key)
		}
	}
	return keys
}
