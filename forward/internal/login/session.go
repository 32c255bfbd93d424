package login

import (
	"strings"
	"time"
)

// The placeholders of a login, without braces.
const (
	TokenName    = "login-token"
	CookiesName  = "login-cookies"
	PasswordName = "login-password"
)

// Needs says which parts of a session the requests use.
type Needs struct {
	Token   bool
	Cookies bool
}

// Session is the result of one login. Token and Cookies are secrets.
type Session struct {
	Token   string
	Cookies string // the value of a Cookie header

	password string // of its login
	began    time.Time
	endAt    time.Time // when its use ends; zero for never

	// The cache's mutex guards the rest.
	renewAt       time.Time // zero for never
	awaitsRenewal bool      // requests wait for the login that renews it
	verdict       verdict
	hasWorked     bool // the verdict is or was accepted
}

// verdict is what the service has made of a session. It only moves forward.
type verdict uint8

const (
	untested verdict = iota
	accepted
	failed // a health check has failed with it, so it is replaced even if it works again
)

// MadeUp returns a session that no service has issued.
func MadeUp() *Session { return &Session{Token: "none", Cookies: "none=none"} }

// Fill replaces the login's placeholders in a header's value.
func (s *Session) Fill(value string) string {
	return strings.NewReplacer("{"+TokenName+"}", s.Token, "{"+CookiesName+"}", s.Cookies).Replace(value)
}

// IsRecent reports whether the session is too young for an ordinary end.
func (s *Session) IsRecent() bool { return time.Since(s.began) <= soundAge }

// hasFailed is false for a nil session.
func (s *Session) hasFailed() bool { return s != nil && s.verdict == failed }

// setLifetime schedules the renewal after 75% of a lifetime, and the end after 90%.
func (s *Session) setLifetime(lifetime time.Duration) {
	s.renewAt = s.began.Add(lifetime / 4 * 3)
	s.endAt = s.began.Add(lifetime / 10 * 9)
}

// renewWithin brings the renewal forward.
func (s *Session) renewWithin(delay time.Duration) {
	at := time.Now().Add(delay)
	if s.renewAt.IsZero() || at.Before(s.renewAt) {
		s.renewAt = at
	}
}

// HasLifetime reports whether the login's answer has said when the session ends.
func (s *Session) HasLifetime() bool { return !s.endAt.IsZero() }
