package login

import (
	"cmp"
	"context"
	"sync"
	"time"
)

// Purpose is what a session is wanted for.
type Purpose uint8

const (
	// ForWork excludes the session with which the queue's latest health check has failed.
	ForWork Purpose = iota
	// ForHealth includes that session, because the failure may have had another cause.
	ForHealth
)

// Health is the result of a health check with a session.
type Health uint8

const (
	// Passed means that the service accepts the session.
	Passed Health = iota
	// Denied is a failure as a request without a login may get it.
	Denied
	// Failed is any other failure, which casts no doubt on the password.
	Failed
)

// Source is one queue's access to a session. It is safe for concurrent use.
type Source struct {
	cache   *Cache
	request *Request
	logins  sync.WaitGroup

	// The cache's mutex guards the rest.
	cancel context.CancelFunc // ends the latest login that this source has started
	// failsHealth failed the latest health check. Other queues have their own health checks, and may go on with it.
	failsHealth *Session
}

// NewSource returns a source that uses a cache. The requests of all its sources must be equal. NewSource does not log in.
func NewSource(cache *Cache, request *Request, needs Needs) *Source {
	cache.mu.Lock()
	defer cache.mu.Unlock()

	cache.needs.Token = cache.needs.Token || needs.Token
	cache.needs.Cookies = cache.needs.Cookies || needs.Cookies
	cache.password = cmp.Or(cache.password, request.Password)

	return &Source{cache: cache, request: request, cancel: func() {}}
}

// Session returns the session to use, and starts a login if one is due. It waits for that login, until ctx ends, only if
// there is no sound session. The error is an *Error.
func (s *Source) Session(ctx context.Context, purpose Purpose) (*Session, error) {
	awaited := s.logInIfDue()
	if awaited != nil {
		select {
		case <-awaited:
		case <-ctx.Done():
		}
	}

	s.cache.mu.Lock()
	defer s.cache.mu.Unlock()

	known := s.factsLocked()
	if purpose == ForHealth && ctx.Err() == nil {
		known.failsHealth = false
	}

	if !stateOf(known, time.Now()).hasSession() {
		return nil, s.problemLocked()
	}
	return known.session, nil
}

// NeedsLogin reports whether Session would start a login, or wait for one.
func (s *Source) NeedsLogin() bool {
	s.cache.mu.Lock()
	defer s.cache.mu.Unlock()

	current := s.stateLocked()
	return current.startsLogin() || current.awaitsLogin()
}

func (s *Source) factsLocked() facts {
	c := s.cache
	return facts{session: c.current, failsHealth: c.current == s.failsHealth, loginRuns: c.running != nil, pausedUntil: c.pausedUntil}
}

func (s *Source) stateLocked() state { return stateOf(s.factsLocked(), time.Now()) }

// logInIfDue returns the end of the login that the caller should wait for, or nil.
func (s *Source) logInIfDue() <-chan struct{} {
	c := s.cache
	c.mu.Lock()
	defer c.mu.Unlock()

	current := s.stateLocked()
	if current.startsLogin() || c.awaitsPasswordLocked() {
		c.rereadPasswordLocked(s.request.PasswordFile)
		current = s.stateLocked()
	}

	if current.startsLogin() {
		s.startLocked(c.password, c.needs)
		current = s.stateLocked()
	}

	if current.awaitsLogin() {
		return c.running
	}
	return nil
}

func (s *Source) startLocked(password string, needs Needs) {
	ctx, cancel := context.WithCancel(context.Background())
	s.cancel = cancel
	s.cache.running = make(chan struct{})

	s.logins.Go(func() {
		defer cancel()

		session, failure := s.request.send(ctx, password, needs)
		s.cache.finish(s.request.Name, session, failure)
	})
}

// Problem explains why the queue has no session that works.
func (s *Source) Problem() *Error {
	s.cache.mu.Lock()
	defer s.cache.mu.Unlock()

	return s.problemLocked()
}

func (s *Source) problemLocked() *Error {
	subject := "the login at " + s.request.Name

	switch {
	case s.cache.failure != nil:
		return s.cache.failure
	case s.cache.running != nil:
		return &Error{Problem: subject + " has not answered yet", Advice: checkServer, kind: unclear}
	}

	hasWorked := s.cache.current != nil && s.cache.current.hasWorked
	return &Error{Problem: subject + " works, but its sessions fail the health check", Advice: checkRights, sessionEnded: hasWorked}
}

// NoteSuccess notes that the service has done work with a session.
func (s *Source) NoteSuccess(session *Session) {
	s.cache.mu.Lock()
	defer s.cache.mu.Unlock()

	if session == s.cache.current {
		s.cache.acceptLocked()
	}
}

// NoteHealth notes the result of a health check with a session. A failure leads to a new login.
func (s *Source) NoteHealth(session *Session, health Health) {
	c := s.cache
	c.mu.Lock()
	defer c.mu.Unlock()

	switch {
	case session != c.current: // it is replaced already
	case health == Passed:
		s.failsHealth = nil
		c.acceptLocked()
	default:
		s.failsHealth = session
		c.replaceLocked(s.request.Name, health)
	}
}

// Password returns the password as it was last read.
func (s *Source) Password() string {
	s.cache.mu.Lock()
	defer s.cache.mu.Unlock()

	return s.cache.password
}

// Close ends a login that this source has started, and waits for its goroutine. No call of Session may be running.
func (s *Source) Close() {
	s.cache.mu.Lock()
	s.cancel()
	s.cache.mu.Unlock()

	s.logins.Wait()
}
