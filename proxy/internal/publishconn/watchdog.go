package publishconn

import (
	"sync/atomic"
	"time"
)

// stallTimeout is how long a connection may go without a confirm after a publish has failed. It leaves time for a
// quorum queue to elect a new leader.
const stallTimeout = 10 * time.Second

// Watchdog notices a connection on which publishing has stopped working. A node that is cut off from its cluster keeps
// its connections open, and either nacks messages or never confirms them.
//
// A single queue that is full or has no majority fails in the same ways. So a confirm of any message clears the
// suspicion. A Watchdog is safe for concurrent use.
type Watchdog struct {
	alarm        *Alarm
	onStall      func()
	firstFailure atomic.Pointer[time.Time] // since the latest confirm; nil if there was no failure
}

// NewWatchdog returns a Watchdog that calls onStall if no confirm follows a failure within stallTimeout, unless the
// broker's alarm explains that.
func NewWatchdog(alarm *Alarm, onStall func()) *Watchdog {
	return &Watchdog{alarm: alarm, onStall: onStall}
}

// NoteConfirm notes that the broker has acked a message.
func (w *Watchdog) NoteConfirm() {
	if w.firstFailure.Load() != nil { // the ordinary message needs no write
		w.firstFailure.Store(nil)
	}
}

// NoteFailure notes that a message was nacked, got no confirm in time, or found its queue down.
func (w *Watchdog) NoteFailure() {
	failedAt := new(time.Now())
	isFirst := w.firstFailure.CompareAndSwap(nil, failedAt)
	if !isFirst {
		return
	}

	time.AfterFunc(stallTimeout, func() {
		noConfirmSince := w.firstFailure.CompareAndSwap(failedAt, nil)
		if noConfirmSince && !w.alarm.wasActiveSince(*failedAt) {
			w.onStall()
		}
	})
}
