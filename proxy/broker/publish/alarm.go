package publish

import (
	"fmt"
	"sync/atomic"
	"time"

	"rabbitonce/proxy/broker"
)

// alarm tracks whether the broker blocks a connection. Only watch changes the state; any goroutine may read it.
type alarm struct {
	notices <-chan broker.Blocking // closed with the connection
	current atomic.Pointer[alarmState]
}

type alarmState struct {
	active    bool
	cleared   chan struct{} // closed when the alarm is over
	clearedAt time.Time
}

func newAlarm(notices <-chan broker.Blocking) *alarm {
	a := &alarm{notices: notices}
	a.current.Store(&alarmState{cleared: make(chan struct{})})
	close(a.state().cleared)
	return a
}

func (a *alarm) state() *alarmState { return a.current.Load() }

// watch applies and reports the broker's notices until the connection ends.
func (a *alarm) watch(report func(error)) {
	unblock := func() {
		if s := a.state(); s.active {
			a.current.Store(&alarmState{cleared: s.cleared, clearedAt: time.Now()})
			close(s.cleared)
			report(nil)
		}
	}
	defer unblock()
	for notice := range a.notices {
		if !notice.Active {
			unblock()
			continue
		}
		if !a.state().active {
			a.current.Store(&alarmState{active: true, cleared: make(chan struct{})})
		}
		report(fmt.Errorf("the broker blocks publishers (%s): free memory or disk on the broker", notice.Reason))
	}
}

// timeConfirm closes timedOut after confirmTimeout, unless done is closed first. The end of an alarm restarts the timeout.
func (a *alarm) timeConfirm(done <-chan struct{}, timedOut chan<- struct{}) {
	for left := confirmTimeout; left > 0; {
		select {
		case <-time.After(left):
		case <-done:
			return
		}
		select {
		case <-a.state().cleared:
		case <-done:
			return
		}
		if s := a.state(); !s.active {
			left = time.Until(s.clearedAt.Add(confirmTimeout))
		}
	}
	close(timedOut)
}
