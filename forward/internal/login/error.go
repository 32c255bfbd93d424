package login

import "time"

// Error says why there is no session that the service accepts. Its texts contain no secret.
type Error struct {
	Problem string
	Advice  string

	kind         failureKind
	sessionEnded bool
	retryAfter   time.Duration // of a 429
}

func (e *Error) Error() string { return e.Problem + "; " + e.Advice }

// Why is the reason, in /status, of a queue that waits for its login.
func (*Error) Why() string { return "login" }

// IsOutage reports whether the login's server has failed to judge the login, which may end by itself.
func (e *Error) IsOutage() bool { return e.kind == unclear || e.kind == unreached }

// IsSessionEnd reports whether a session that has worked has ended, and only the next login is yet to come.
func (e *Error) IsSessionEnd() bool { return e.sessionEnded }

// LoginRemedy says what the operator can do.
func (e *Error) LoginRemedy() string { return e.Advice }

const (
	checkAccount = "correct FORWARD_LOGIN_PASSWORD, FORWARD_LOGIN_BODY or FORWARD_LOGIN_URL, and check that the account is not locked"
	checkServer  = "check the server of FORWARD_LOGIN_URL, and read its log"
	checkAddress = "start the server of FORWARD_LOGIN_URL, or correct that URL or the FORWARD_TLS_* settings"
	checkLimit   = "the server of FORWARD_LOGIN_URL limits logins: raise that limit, or give each replica its own user"
	checkService = "read the service's log, because it may answer so while its database is down. " +
		"If so, the command retry-now ends the pause after the repair. Otherwise, "
	checkRedirect = "a login follows no redirect: if the login has moved there, correct FORWARD_LOGIN_URL. " +
		"If that is the login form, correct FORWARD_LOGIN_PASSWORD or FORWARD_LOGIN_BODY"
	setAnswer = "if FORWARD_LOGIN_PASSWORD and FORWARD_LOGIN_URL are right, " +
		`set FORWARD_LOGIN_ANSWER so that it gives {"access_token": TEXT}`
	checkRights = "check how FORWARD_HEADERS sends the session, and that the user may read FORWARD_HEALTH_PATH. " +
		"If a login ends the user's other sessions, give each replica its own user. " +
		"If sessions last less than a minute, let FORWARD_LOGIN_ANSWER give expires_in"
)
