package login

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"rabbitonce/forward/internal/settingfile"
)

// Cache holds one session for all its sources. The zero value is ready, and is safe for concurrent use.
type Cache struct {
	mu       sync.Mutex
	needs    Needs    // of all sources together
	current  *Session // nil before the first login
	proven   *Session // the latest that the service has accepted, or nil
	sessions uint64
	running  chan struct{} // closed when the running login ends; nil if none runs

	pauses      pauses
	pausedUntil time.Time
	failure     *Error    // of the latest login; nil if that has worked
	forcedAt    time.Time // when Renew last had an effect

	password string
	readAt   time.Time // of the password's file
	fileErr  error     // of that reading
}

// Sessions counts the logins that gave a session.
func (c *Cache) Sessions() uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()

	return c.sessions
}

// Refusal returns the error of the latest login if the service has or may have refused it, and otherwise nil.
func (c *Cache) Refusal() error {
	c.mu.Lock()
	defer c.mu.Unlock()

	if c.failure == nil || c.failure.kind != refused && c.failure.kind != sessionless {
		return nil
	}
	return c.failure
}

// EndPause lets a login that is needed start at the next use.
func (c *Cache) EndPause() {
	c.mu.Lock()
	defer c.mu.Unlock()

	c.endPauseLocked()
}

func (c *Cache) endPauseLocked() {
	c.pausedUntil = time.Time{}
	if c.current.hasFailed() {
		c.current.renewWithin(0)
	}
}

// Renew replaces the session at its next use, at most once in forcedRenewalPause. The session stays if that login fails.
func (c *Cache) Renew() {
	c.mu.Lock()
	defer c.mu.Unlock()

	if c.current == nil || time.Since(c.forcedAt) < forcedRenewalPause {
		return
	}

	c.forcedAt = time.Now()
	c.current.awaitsRenewal = true
	c.current.renewWithin(0)
}

// awaitsPasswordLocked reports whether a new password could help, and its file is due for another reading.
func (c *Cache) awaitsPasswordLocked() bool {
	inTrouble := c.failure != nil || c.current.hasFailed()
	return inTrouble && c.running == nil && time.Since(c.readAt) >= settingfile.Interval
}

// rereadPasswordLocked ends the pause if the password has changed. An unusable file leaves the password unchanged.
func (c *Cache) rereadPasswordLocked(file string) {
	if file == "" {
		return
	}
	c.readAt = time.Now()

	password, err := settingfile.Read(file)
	c.fileErr = err
	if err != nil || password == c.password {
		return
	}

	c.password = password
	c.pauses.refusals = 0
	c.endPauseLocked()
}

// finish records the result of the login at the URL with this name, and wakes the requests that wait for it.
func (c *Cache) finish(name string, session *Session, failure *Error) {
	c.mu.Lock()
	defer c.mu.Unlock()

	close(c.running)
	c.running = nil

	if failure != nil {
		c.failLocked(name, failure, time.Now())
		return
	}

	if c.current != nil && !c.current.hasFailed() {
		c.pauses.earlyEnds = 0
	}
	c.pauses.unclear = 0
	c.failure = nil
	c.current = session
	c.sessions++
}

// failLocked begins the pause after a login that failed at the given time.
func (c *Cache) failLocked(name string, failure *Error, at time.Time) {
	isProven := c.proven != nil && c.proven.password == c.password
	pause := max(c.pauses.afterFailure(failure.kind, isProven, at), failure.retryAfter)
	c.pausedUntil = at.Add(pause)

	if isProven && failure.kind == sessionless {
		failure.Advice = "the same login has worked before: " + checkService + checkAccount
	}

	failure.Problem = fmt.Sprintf("the login at %s failed: %s; logins pause for %v", name, failure.Problem, pause)
	if c.fileErr != nil && !errors.Is(c.fileErr, settingfile.ErrReadOnce) {
		failure.Problem += "; it had the previous password, because FORWARD_LOGIN_PASSWORD_FILE cannot be used: " + c.fileErr.Error()
	}
	c.failure = failure

	if c.current != nil {
		c.current.awaitsRenewal = false // requests do not wait for a login that keeps failing
	}
}

// acceptLocked notes that the service has accepted the current session.
func (c *Cache) acceptLocked() {
	if c.current.verdict == untested {
		c.current.verdict = accepted
		c.current.hasWorked = true
	}
	c.proven = c.current

	laterLoginFailed := c.failure != nil && c.failure.kind != useless
	if !laterLoginFailed {
		c.pauses.refusals = 0
		c.pausedUntil = time.Time{}
		c.failure = nil
	}
}

// replaceLocked schedules the login that follows the current session's first failed health check.
func (c *Cache) replaceLocked(name string, health Health) {
	session := c.current
	earlier := session.verdict
	session.verdict = failed

	switch {
	case earlier == failed: // its successor is scheduled

	case earlier == untested && health == Denied && c.needs.Cookies && c.failure == nil:
		failure := &Error{Problem: "its cookies have never worked", Advice: checkAccount + ". Then " + checkRights, kind: useless}
		session.renewWithin(0)
		c.failLocked(name, failure, session.began)

	default:
		age := time.Since(session.began)
		pause := c.pauses.afterEnd(age)
		session.renewWithin(pause - age)
	}
}
