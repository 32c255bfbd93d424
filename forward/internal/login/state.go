package login

import "time"

// state is what the login offers one queue at one moment.
type state uint8

const (
	valid     state = iota // requests use the session, and no login is needed or may start
	due                    // requests use the session, and a login must start
	renewing               // requests use the session while a login runs
	replacing              // requests wait for the running login, and use the session if that fails
	missing                // there is no session for work, and a login must start
	loggingIn              // there is no session for work, and requests wait for the running login
	paused                 // there is no session for work, and no login may start yet
)

func (s state) hasSession() bool { return s <= replacing }

func (s state) startsLogin() bool { return s == due || s == missing }

func (s state) awaitsLogin() bool { return s == replacing || s == loggingIn }

// facts are all that a state depends on.
type facts struct {
	session     *Session // nil before the first login
	failsHealth bool     // the queue's latest health check has failed with this session
	loginRuns   bool
	pausedUntil time.Time
}

func stateOf(f facts, now time.Time) state {
	usable := f.session != nil && !f.failsHealth && !hasCome(f.session.endAt, now)
	needed := f.session == nil || hasCome(f.session.renewAt, now)
	starts := needed && !now.Before(f.pausedUntil)

	switch {
	case !usable && f.loginRuns:
		return loggingIn
	case !usable && starts:
		return missing
	case !usable:
		return paused
	case f.loginRuns && f.session.awaitsRenewal:
		return replacing
	case f.loginRuns:
		return renewing
	case starts:
		return due
	}
	return valid
}

// hasCome reports whether a time is set, and is not after now.
func hasCome(at, now time.Time) bool { return !at.IsZero() && !now.Before(at) }
