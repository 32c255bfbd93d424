package login

import (
	"net/http"
	"time"
)

// failureKind decides the pause after a failed login.
type failureKind uint8

const (
	refused     failureKind = iota // the service may count it towards a lockout
	sessionless                    // a 2xx or a redirect without a session: some services answer so to a wrong password, and in an outage
	useless                        // it gave cookies that never worked, as a login form does for a wrong password
	unclear                        // the service may have checked the password
	unreached                      // no password was checked
)

// kindOf returns the kind of a login that was answered, but gave no session.
func kindOf(status int) failureKind {
	switch {
	case IsOutage(status):
		return unreached
	case status == http.StatusTooManyRequests, status >= http.StatusInternalServerError:
		return unclear
	}
	return refused
}

// IsOutage reports whether a status is 502, 503 or 504, which say nothing about a password or a session.
func IsOutage(status int) bool {
	return http.StatusBadGateway <= status && status <= http.StatusGatewayTimeout
}

const (
	// forcedRenewalPause is the least time between two logins for failing work.
	forcedRenewalPause = 5 * time.Minute
	// soundAge is how long a session must last for its end to count as ordinary.
	soundAge = 5 * time.Minute
	// maxDoublings keeps a doubled pause from overflowing.
	maxDoublings = 10
)

// pauses counts what has gone wrong, and returns how long the next login must wait.
type pauses struct {
	refusals  int // the steps of nextRefusalStep since a new session has last worked
	unclear   int // since the last session
	earlyEnds int // sessions in a row that failed a health check before soundAge
}

// afterFailure returns the pause after a failed login. isProven says that its password has worked before.
func (p *pauses) afterFailure(kind failureKind, isProven bool) time.Duration {
	switch kind {
	case unreached:
		return 2 * time.Second

	case unclear:
		pause := doubled(5*time.Second, p.unclear, 5*time.Minute)
		p.unclear++
		return pause

	default:
		pause := p.nextRefusalStep()

		// If the password has worked, an outage is likelier than a changed password, and most outages are short.
		mayBeOutage := isProven && kind != refused
		if p.refusals == earlyStep && !mayBeOutage {
			pause += p.nextRefusalStep()
		}
		return pause
	}
}

// earlyStep is the step after which only a login that may have met an outage is tried. Any other waits for the next too.
const earlyStep = 2

// nextRefusalStep returns the next step of one schedule for all logins whose password may be wrong. It allows at most four
// tries in any 15 minutes, since many services lock an account at the fifth.
func (p *pauses) nextRefusalStep() time.Duration {
	steps := []time.Duration{30 * time.Second, time.Minute, 4 * time.Minute, 15 * time.Minute}

	step := steps[min(p.refusals, len(steps)-1)]
	p.refusals++
	return step
}

// afterEnd returns the least time from the login of a session to the next, if it has failed a health check at this age.
func (p *pauses) afterEnd(age time.Duration) time.Duration {
	if age > soundAge {
		p.earlyEnds = 0
	}

	earlier := p.earlyEnds
	p.earlyEnds++

	if earlier == 0 {
		return 0
	}
	return doubled(time.Second, earlier-1, time.Minute)
}

// doubled doubles a pause so many times, up to a limit.
func doubled(pause time.Duration, times int, limit time.Duration) time.Duration {
	return min(pause<<min(times, maxDoublings), limit)
}
