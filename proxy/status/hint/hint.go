// Package hint names the likely cause of a failed request, and the setting to check. A hint leads with the likeliest
// remedy, and leaves out those that the settings or the answer rule out.
package hint

import (
	"errors"
	"net/http"
	"regexp"
	"strings"

	"rabbitonce/forward"
	"rabbitonce/forward/batchcodec"
	"rabbitonce/forward/proxyprobe"
	"rabbitonce/proxy/body/jq"
	"rabbitonce/proxy/output"
)

// Conflict explains a 409 that defers a message.
const Conflict = "409 has three meanings. If the work is still in progress, change nothing: the message is retried. " +
	"If it goes on, an idempotency library may have kept the key of failed work: see " +
	output.ManualAddress + "docs/4-options/idempotency-libraries.md. " +
	"If the service refuses the message, as for an address that another contact has, set FORWARD_STATUS_REJECT=400,409,422: " +
	"it then becomes a dead letter at once. " + conflictAsSuccess

const rejectedConflict = "the service rejects these messages with 409: its response shows the conflict. " +
	"If 409 means that the work is still in progress, let the service add Retry-After. " + conflictAsSuccess

const conflictAsSuccess = "Only if your service answers 409 solely for finished work, add 409 to your successes and to no other list, " +
	"as in FORWARD_STATUS_DONE=204,409 or FORWARD_STATUS_DONE=200-299,409: otherwise that loses messages"

// These explain many deferrals of the same messages, while others succeed.
const (
	DeferralProblem = "the service defers the same messages again and again"
	DeferralRemedy  = "if it has a rate limit, set FORWARD_RATE just below that limit, divided by the number of replicas. " +
		"If it is full, lower FORWARD_CONCURRENCY. If it defers only certain messages, change nothing"
)

const (
	wrongPath   = "the service does not know the path or does not accept POST there: check FORWARD_URL"
	wrongMethod = wrongPath + ". If it wants PUT, PATCH or DELETE, set FORWARD_METHOD"
	csrf        = "CSRF protection refuses the POST: send its cookie and token in FORWARD_HEADERS or FORWARD_BODY, or exempt the route"
	credentials = "the service requires credentials: put them into FORWARD_URL or FORWARD_HEADERS, or set FORWARD_LOGIN_URL"
	overloaded  = "the service is overloaded or not ready: lower FORWARD_CONCURRENCY or set FORWARD_RATE"

	statusPageExpired  = 419 // Laravel's status for a missing CSRF token
	statusClientClosed = 499 // Traefik's status when its own read timeout ends a request
)

// Setup is what is known besides the answer. The zero value rules nothing out.
type Setup struct {
	Target        string // FORWARD_URL, without secrets
	HasHealthPath bool
	HasLogin      bool
	HasWorked     bool // a message has succeeded with these settings
	HasSpokenHTTP bool // the port has answered in HTTP

	// Retry500 is the setting that retries a 500, or "" where that is no advice.
	Retry500 string

	IsDoubtfulRejection func(forward.Result) bool // see forward.Config; may be nil
}

// NewSetup returns what the settings of a queue say. target is FORWARD_URL without secrets.
func NewSetup(cfg *forward.Config, target string) Setup {
	return Setup{
		Target:              target,
		HasHealthPath:       cfg.HealthPath != "",
		HasLogin:            cfg.Login != nil,
		Retry500:            settingThatRetries500(cfg),
		IsDoubtfulRejection: cfg.IsDoubtfulRejection,
	}
}

// For returns the hint for a request that was sent and failed.
func (s Setup) For(result forward.Result) string {
	hint := s.forErrorOrStatus(result)

	switch {
	case s.IsDoubtfulRejection != nil && s.IsDoubtfulRejection(result):
		return "the messages are probably invalid: FORWARD_STATUS_REJECT lists this answer, and the response shows why " +
			"the service refuses them. If they are valid: " + hint
	case s.HasWorked && result.Status == http.StatusForbidden && result.Outcome == forward.Fail:
		return hint + ". If 403 is how the service refuses an invalid message, list it as a rejection and nowhere else, " +
			"as in FORWARD_STATUS_REJECT=400,403,422. That replaces the list, so name all of your rejections"
	default:
		return hint
	}
}

func (s Setup) forErrorOrStatus(result forward.Result) string {
	if hint := forward.FastCGIHint(result.Err); hint != "" {
		return hint
	}

	if hint := Unfinished(result.Err); hint != "" {
		return hint
	}

	if falseSuccess := result.FalseSuccess(); falseSuccess != nil {
		return falseSuccess.Error()
	}

	if hint := WithLogin(result); s.HasLogin && hint != "" {
		return hint
	}

	connectionBroke := result.Status == 0 && result.Err != nil && !errors.Is(result.Err, forward.ErrTimeout)
	portIsRight := s.HasWorked || s.HasSpokenHTTP

	switch {
	case errors.Is(result.Err, jq.ErrTooSlow):
		return "no request is sent, because " + jq.ErrTooSlow.Error()
	case errors.Is(result.Err, forward.ErrLateError):
		return lateError + ". " + s.forDatabaseOutage()
	case errors.Is(result.Err, forward.ErrStock500):
		return stock500
	case errors.Is(result.Err, forward.ErrServerError):
		return forward.ErrServerError.Error() + ". " + s.ForServerError(result.Status)
	case errors.Is(result.Err, batchcodec.ErrNotListed):
		return batchcodec.NotListedRemedy
	case result.IsUnlisted2xx():
		return s.forUnlisted(result.Status)
	case errors.Is(result.Err, forward.ErrNoDoneText):
		return "the answer lacks FORWARD_DONE_TEXT. " + NoDoneText
	case errors.Is(result.Err, forward.ErrFailText):
		return "the service's responses contain FORWARD_FAIL_TEXT: look at its log"

	case errors.Is(result.Err, forward.ErrAmbiguous503):
		return s.forGatewayError()
	case errors.Is(result.Err, forward.ErrNotHTTP):
		return "the response is not HTTP: check the port of FORWARD_URL, and use https:// if that port requires TLS"
	case connectionBroke && portIsRight:
		return "the connection ends without a complete response: check the service's log for a crash"
	case connectionBroke && strings.HasPrefix(s.Target, "https://"):
		return "the connection ends without a complete response: check the service's log, " +
			"and FORWARD_TLS_CERT_FILE if it requires a client certificate"
	case connectionBroke:
		return "the connection ends without a complete response: check the service's log, " +
			"and use https:// in FORWARD_URL if the port requires TLS, or fastcgi:// if it speaks FastCGI"
	default:
		return s.forStatus(result)
	}
}

// unfinishedError is the error of a success whose answer or upload has not ended.
type unfinishedError interface {
	error
	UnfinishedHint() string
}

// Unfinished returns the hint for a success that does not count because its exchange has not ended, or else "".
func Unfinished(err error) string {
	if unfinished, ok := errors.AsType[unfinishedError](err); ok {
		return unfinished.UnfinishedHint()
	}
	return ""
}

func (s Setup) forStatus(result forward.Result) string {
	switch result.Status {
	case 0: // no response
		return "the service sends no complete response: " +
			"check its log, and set FORWARD_TIMEOUT to at least 1.5 times the service's own time limit"

	case http.StatusNotFound:
		return s.forNotFound(result.Excerpt)
	case http.StatusMethodNotAllowed:
		return wrongMethod
	case http.StatusGone:
		return "the service says that something no longer exists: its response shows what. If it means the route, check FORWARD_URL"

	case http.StatusUnauthorized, http.StatusForbidden:
		return s.forRefusedAccess(result)
	case http.StatusProxyAuthRequired:
		return credentials
	case statusPageExpired:
		return csrf
	case http.StatusBadRequest, http.StatusUnprocessableEntity:
		return s.forRejection(result)

	case http.StatusMisdirectedRequest:
		return "the server does not serve this host name: check FORWARD_URL, or set Host in FORWARD_HEADERS"
	case http.StatusConflict:
		if result.Outcome == forward.Reject {
			return rejectedConflict
		}
		return Conflict
	case http.StatusUnsupportedMediaType:
		return "the service does not accept this content type: " +
			"add a line such as Content-Type: application/json to FORWARD_HEADERS " +
			"(FORWARD_CONTENT_TYPE applies only to messages without a type). For a form or XML, put a template into FORWARD_BODY"
	case http.StatusRequestEntityTooLarge, http.StatusRequestHeaderFieldsTooLarge:
		return "the request is too large for the service or a proxy in front of it: raise its limit"

	case http.StatusMovedPermanently, http.StatusFound, http.StatusSeeOther,
		http.StatusTemporaryRedirect, http.StatusPermanentRedirect:
		return s.forRedirect(result)

	case http.StatusTooManyRequests, http.StatusServiceUnavailable, http.StatusTooEarly:
		return overloaded
	case statusClientClosed, http.StatusBadGateway, http.StatusGatewayTimeout:
		return s.forGatewayError()
	}

	if result.Outcome == forward.Reject {
		return s.forRejection(result)
	}
	return "the service fails: look at its log. " + s.forDatabaseOutage()
}

func (s Setup) forUnlisted(status int) string {
	hint := "FORWARD_STATUS_DONE does not list this status. " + Unlisted(status)

	if s.HasHealthPath {
		return hint
	}
	return hint + ". If a login or maintenance page answers, set FORWARD_HEALTH_PATH and FORWARD_HEALTH_STATUS"
}

func (s Setup) forGatewayError() string {
	const hint = "a proxy in front of the service gets no response from it: check the service and the proxy's timeout"

	if s.HasHealthPath {
		return hint
	}
	return hint + ". If the service is down, the probe has missed that: " + proxyprobe.HealthRemedy
}

func (s Setup) forNotFound(page []byte) string {
	mayBeTraefik := string(page) == "404 page not found\n"

	switch {
	case mayBeTraefik && !s.HasHealthPath:
		return wrongPath + ". Behind Traefik, a stopped service gets 404 too: set FORWARD_HEALTH_PATH"
	case s.HasWorked:
		return "the service accepted earlier messages: its response shows what it cannot find. " +
			"If the route has moved, check FORWARD_URL"
	}
	return wrongPath
}

// namesCSRF matches a page that gives a missing CSRF token as the cause.
var namesCSRF = regexp.MustCompile(`(?i)csrf (verification|token)|InvalidAuthenticityToken`)

func (s Setup) forRefusedAccess(result forward.Result) string {
	switch {
	case result.RetryAfter > 0:
		return overloaded
	case namesCSRF.Match(result.Excerpt):
		return csrf
	case s.HasWorked:
		return "the service accepted earlier messages: look at its log. " +
			"The handler may fail, and its error page need a login. Or the credentials in FORWARD_HEADERS have expired: " +
			"FORWARD_LOGIN_URL can renew them"
	case result.Status == http.StatusUnauthorized:
		return credentials
	}
	return credentials + ". Or, as in Django and Spring, " + csrf + ". " +
		"If the service refuses the host name, as Rails does outside config.hosts, set Host in FORWARD_HEADERS"
}

// mayBeRailsCSRF matches what Rails answers to a missing CSRF token: nothing, a web page, the exception, or the status
// text.
var mayBeRailsCSRF = regexp.MustCompile(`(?i)^$|<html|csrf|authenticity|unprocessable`)

func (s Setup) forRejection(result forward.Result) string {
	const hint = "the service rejects the messages: " +
		"check its log, FORWARD_URL, and whether FORWARD_BODY should unwrap an envelope or be a template"

	switch {
	case s.HasWorked && namesCSRF.Match(result.Excerpt):
		return "the session or its CSRF token has ended: renew both in FORWARD_HEADERS. To hold the queue next time, " +
			"set FORWARD_HEALTH_PATH to a page that needs the login"
	case s.HasWorked:
		return "the service rejects these messages, although it accepted earlier ones: " +
			"its response shows whether the messages or a change of the service are the cause"
	case result.Status == http.StatusBadRequest:
		return hint + ". " + forward.HostHint
	case result.Status == http.StatusUnprocessableEntity && mayBeRailsCSRF.Match(result.Excerpt):
		return hint + ". Or, as in Rails, " + csrf
	}
	return hint
}
