package publish

import (
	"fmt"
	"sync/atomic"
	"time"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/wait"
)

// The broker announces a memory or disk alarm only on a connection that publishes. Dial subscribes to these notices,
// and Alarm.Watch reads them. The connection's owner decides what follows: a Publisher waits for the alarm's end,
// and package outbound fails fast. Consumers never publish on their connections, so deliveries and acks continue.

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
		if wait.AtMost(remaining, done) {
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
