package publishconn

import (
	"fmt"
	"sync/atomic"
	"time"

	"rabbitonce/proxy/broker"
)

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
	a := &Alarm{notices: notices}
	a.state.Store(&alarmState{cleared: make(chan struct{})})
	close(a.state.Load().cleared)
	return a
}

// Active reports whether the broker blocks the connection now.
func (a *Alarm) Active() bool { return a.state.Load().active }

// Cleared is closed unless an alarm is active, and otherwise when that alarm ends.
func (a *Alarm) Cleared() <-chan struct{} { return a.state.Load().cleared }

// Watch applies the broker's notices until the connection ends. It reports the cause of an alarm, and nil when the broker lifts it.
// An alarm that ends with the connection is not reported: Watch returns true instead.
func (a *Alarm) Watch(report func(error)) (endedBlocked bool) {
	for notice := range a.notices {
		if notice.Active {
			if !a.Active() {
				a.state.Store(&alarmState{active: true, cleared: make(chan struct{})})
			}
			report(fmt.Errorf("the broker blocks publishers (%s): free memory or disk on the broker", notice.Reason))
		} else if a.clear() {
			report(nil)
		}
	}
	return a.clear()
}

func (a *Alarm) clear() (wasActive bool) {
	s := a.state.Load()
	if s.active {
		a.state.Store(&alarmState{cleared: s.cleared, clearedAt: time.Now()})
		close(s.cleared)
	}
	return s.active
}

// TimeOut closes timedOut after timeout, unless done is closed first. The end of an alarm restarts the timeout.
func (a *Alarm) TimeOut(timeout time.Duration, done <-chan struct{}, timedOut chan<- struct{}) {
	for left := timeout; left > 0; {
		select {
		case <-time.After(left):
		case <-done:
			return
		}
		select {
		case <-a.Cleared():
		case <-done:
			return
		}
		if s := a.state.Load(); !s.active {
			left = time.Until(s.clearedAt.Add(timeout))
		}
	}
	close(timedOut)
}
