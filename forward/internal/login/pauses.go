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
	refusals  int       // since a new session has last worked
	unclear   int       // since the last session
	earlyEnds int       // sessions in a row that failed a health check before soundAge
	resumesAt time.Time // the end of the pause that an early try interrupts
}

// afterFailure returns the pause after a login that failed at the given time. isProven says that its password has worked before.
func (p *pauses) afterFailure(kind failureKind, isProven bool, at time.Time) time.Duration {
	const interrupted = 2 // the number of the pause that has an early try

	rest := p.resumesAt.Sub(at).Round(time.Second)
	p.resumesAt = time.Time{}

	switch {
	case p.refusals == interrupted && rest > 0: // the early try delays no other
		return rest

	case kind == unreached:
		return 2 * time.Second

	case kind == unclear:
		pause := doubled(5*time.Second, p.unclear, 5*time.Minute)
		p.unclear++
		return pause
	}

	// With the early try, that makes at most four in any 15 minutes. Many services lock an account at the fifth.
	steps := []time.Duration{30 * time.Second, 5 * time.Minute, 15 * time.Minute}
	pause := steps[min(p.refusals, len(steps)-1)]
	p.refusals++

	// If the password has worked, an outage is likelier than a changed password, and most outages are short.
	if p.refusals == interrupted && isProven && kind != refused {
		p.resumesAt = at.Add(pause)
		return time.Minute
	}
	return pause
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
