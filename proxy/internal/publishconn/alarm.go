package publishconn

import (
	"fmt"
	"sync/atomic"
	"time"

	"rabbitonce/proxy/broker"
)

// This comment lists everything that acts on the broker's memory or disk alarm. Packages are named relative to proxy.
//
// The broker announces an alarm only on a connection that publishes. Dial subscribes to these notices, and Alarm.Watch
// reads them. Two publishers have such a connection.
//
// The publisher of retries, dead letters and redrives waits until the alarm is over (broker/publish/alarm.go):
//   - A new publish waits before it sends, so the original delivery stays unacked.
//   - The publisher's timeout for a confirm does not expire, and restarts when the alarm ends (Alarm.TimeOut).
//   - A message that can also wait in the process is not moved to a wait queue (pipeline/internal/retry,
//     Mover.TryMoveWithin).
//   - Dead-letter publishing is reported as down for every queue, in the log, the metrics, /status and the status page
//     (process, reportBrokerAlarm).
//   - A redrive, and a change or import of dead letters, wait and tell the operator why (redrive, internal/deadletters).
//
// The publisher of the service's messages fails fast, and keeps its connection open (outbound, Publisher.serve):
//   - A new publish fails with BrokerBlocked, which POST /publish answers with 503 (sidecar).
//   - A message that was already sent fails with NoConfirm, unless its confirm arrives within alarmGrace.
//   - A channel that waits for its first confirm is not replaced (channel.awaitFirstConfirm).
//   - The outbox takes no new rows, and postpones the rows that got BrokerBlocked (internal/outbox).
//   - Publishing is reported as blocked in the log, the metrics, /status and the status page.
//
// Neither publisher leaves its host because of an alarm (Watchdog).
//
// The check command reads the notices on its own connections, and reports an alarm as a failure (check/publishing.go,
// check/targets.go). inspect finds an alarm with [Probe], and then leaves a quorum dead-letter queue unread.
//
// Consumers do not react. Their connections never publish, so deliveries and acks continue. Readiness does not change.

// Alarm tracks whether the broker blocks a connection. Only Watch changes the state; any goroutine may read it.
type Alarm struct {
	notices <-chan broker.Blocking // closed with the connection
	state   atomic.Pointer[alarmState]
}

type alarmState struct {
	active    bool
	cleared   chan struct{} // closed when the alarm is over
	clearedAt time.Time
}

// NewAlarm returns an Alarm that is not active.
func NewAlarm(notices <-chan broker.Blocking) *Alarm {
	cleared := make(chan struct{})
	close(cleared)

	alarm := &Alarm{notices: notices}
	alarm.state.Store(&alarmState{cleared: cleared})
	return alarm
}

// Active reports whether the broker blocks the connection now.
func (a *Alarm) Active() bool { return a.state.Load().active }

// wasActiveSince reports whether the broker has blocked the connection at any time since start.
func (a *Alarm) wasActiveSince(start time.Time) bool {
	state := a.state.Load()
	return state.active || state.clearedAt.After(start)
}

// Cleared returns a channel that is closed when the current alarm ends. Without an alarm it is closed already.
func (a *Alarm) Cleared() <-chan struct{} { return a.state.Load().cleared }

// Watch applies the broker's notices until the connection ends. It calls report with the cause of an alarm, and with
// nil when the broker lifts the alarm. If the connection ends during an alarm, Watch returns true without such a call.
func (a *Alarm) Watch(report func(error)) (endedBlocked bool) {
	for notice := range a.notices {
		if notice.Active {
			a.raise()
			report(fmt.Errorf("the broker blocks publishers (%s): free memory or disk on the broker", notice.Reason))
			continue
		}

		wasActive := a.clear()
		if wasActive {
			report(nil)
		}
	}

	return a.clear()
}

// raise makes the alarm active, unless it is active already.
func (a *Alarm) raise() {
	if !a.Active() {
		a.state.Store(&alarmState{active: true, cleared: make(chan struct{})})
	}
}

// clear ends an active alarm and wakes the goroutines that wait for that. It reports whether the alarm was active.
func (a *Alarm) clear() (wasActive bool) {
	state := a.state.Load()
	if !state.active {
		return false
	}

	a.state.Store(&alarmState{cleared: state.cleared, clearedAt: time.Now()})
	close(state.cleared)
	return true
}

// TimeOut closes timedOut after timeout, unless done is closed first. It does not time out during an alarm, and the end
// of an alarm restarts the timeout.
func (a *Alarm) TimeOut(timeout time.Duration, done <-chan struct{}, timedOut chan<- struct{}) {
	remaining := timeout

	for remaining > 0 {
		select {
		case <-time.After(remaining):
		case <-done:
			return
		}

		select {
		case <-a.Cleared():
		case <-done:
			return
		}

		// Count from the end of the latest alarm. If there was none, clearedAt is zero and no time remains.
		if state := a.state.Load(); !state.active {
			remaining = time.Until(state.clearedAt.Add(timeout))
		}
	}

	close(timedOut)
}
