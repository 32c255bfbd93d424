package publish

import (
	"sync/atomic"
	"time"
)

const (
	// stallTimeout is how long a connection may go without a confirm after a publish has failed. It leaves time for a
	// quorum queue to elect a new leader.
	stallTimeout = 10 * time.Second

	// lastingRefusals is how far apart two refusals must be to raise a suspicion.
	lastingRefusals = stallTimeout / 2

	// unrelatedRefusals is how far apart two refusals must be for the first not to count towards stallTimeout.
	unrelatedRefusals = time.Minute

	// minConfirmWait lets the messages that are in flight beside a refused message clear the suspicion.
	minConfirmWait = time.Second
)

// Watchdog notices a connection on which publishing has stopped working. A node that is cut off from its cluster keeps
// its connections open, and either nacks messages or never confirms them.
//
// A single queue that is full or has no majority fails in the same ways. So a confirm of any message clears the
// suspicion. A Watchdog is safe for concurrent use.
type Watchdog struct {
	alarm   *Alarm
	onStall func()

	queueToCount atomic.Pointer[string] // see SetQueueToCount; may be nil

	// A confirm resets these.
	firstRefusal  atomic.Pointer[time.Time]
	suspectedAt   atomic.Pointer[time.Time]
	missedConfirm atomic.Bool // the suspicion rests on more than refusals
}

// NewWatchdog returns a Watchdog that calls onStall if publishing fails for stallTimeout, unless the broker's alarm
// explains that.
func NewWatchdog(alarm *Alarm, onStall func()) *Watchdog {
	return &Watchdog{alarm: alarm, onStall: onStall}
}

// NoteConfirm notes that the broker has acked a message.
func (w *Watchdog) NoteConfirm() {
	if w.firstRefusal.Load() == nil && w.suspectedAt.Load() == nil {
		return // the ordinary message needs no write
	}

	w.firstRefusal.Store(nil)
	w.suspectedAt.Store(nil)
	w.missedConfirm.Store(false)
}

// NoteMissingConfirm notes that a message got no confirm in time.
func (w *Watchdog) NoteMissingConfirm() {
	w.missedConfirm.Store(true)
	w.expectConfirmWithin(stallTimeout)
}

// SetQueueToCount names a queue that has messages or consumers if a full queue causes the refusals: at best that queue.
func (w *Watchdog) SetQueueToCount(queue string) { w.queueToCount.Store(&queue) }

// NoteRefusal notes that a message was nacked or found its queue down. Only refusals that go on raise a suspicion:
// the broker has answered, so silence afterwards may just mean that nothing is published.
func (w *Watchdog) NoteRefusal() {
	first := w.firstRefusal.Load()
	if first == nil {
		w.firstRefusal.Store(new(time.Now()))
		return
	}

	refusedFor := time.Since(*first)
	switch {
	case refusedFor > unrelatedRefusals:
		w.expectConfirmWithin(stallTimeout)
	case refusedFor >= lastingRefusals:
		w.expectConfirmWithin(max(stallTimeout-refusedFor, minConfirmWait))
	}
}

// expectConfirmWithin calls onStall after timeout, unless a confirm or an alarm comes first. It does nothing if a
// confirm is expected already.
func (w *Watchdog) expectConfirmWithin(timeout time.Duration) {
	suspectedAt := new(time.Now())
	isFirst := w.suspectedAt.CompareAndSwap(nil, suspectedAt)
	if !isFirst {
		return
	}

	time.AfterFunc(timeout, func() {
		noConfirmSince := w.suspectedAt.CompareAndSwap(suspectedAt, nil)
		if !noConfirmSince {
			return
		}

		if !w.alarm.wasActiveSince(*suspectedAt) {
			w.onStall()
		}
		w.missedConfirm.Store(false)
	})
}
