package flow

import (
	"cmp"
	"errors"
	"net/http"
	"regexp"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/forward"
	"rabbitonce/proxy/internal/batchcodec"
	"rabbitonce/proxy/internal/proxyprobe"
)

// MissingIDRemedy completes a sentence about DEDUP_ID_FROM finding no ID.
const MissingIDRemedy = "set it to the field that holds the ID. If there is none, have the publisher set message_id, " +
	"or set DEDUP_ON_MISSING_ID=hash, which treats identical messages as duplicates"

const (
	conflictHint = "409 has two meanings. If the work is still in progress, change nothing: the message is retried. " +
		"Only if your service answers 409 solely for finished work, add 409 to your successes, " +
		"as in FORWARD_STATUS_DONE=204,409 or FORWARD_STATUS_DONE=200-299,409: otherwise that loses messages"
	unlistedHint = "FORWARD_STATUS_DONE does not list this status: answer a listed one after the commit. " +
		"In PHP, look for output before the status is set. " +
		"If a login or maintenance page answers, set FORWARD_HEALTH_PATH and FORWARD_HEALTH_STATUS"
	pathHint   = "the service does not know the path or does not accept POST there: check FORWARD_URL"
	csrfHint   = "CSRF protection refuses the POST: exempt the route from it"
	rejectHint = "the service rejects the messages: " +
		"check its log, FORWARD_URL, and whether FORWARD_BODY should unwrap an envelope"
	laterRejectHint = "the service rejects these messages, although it accepted earlier ones: " +
		"its response shows whether the messages or a change of the service are the cause"
	credentialsHint = "the service requires credentials: put them into FORWARD_URL or FORWARD_HEADERS"
	blockedHostHint = "If the service refuses the host name, as Rails does outside config.hosts, " +
		"set Host in FORWARD_HEADERS"
	gatewayHint = "a proxy in front of the service gets no response from it: " +
		"check the service and the proxy's timeout. " +
		"If the service is down, the probe has missed that: " + proxyprobe.HealthRemedy

	statusPageExpired  = 419 // Laravel's status for a missing CSRF token
	statusClientClosed = 499 // Traefik's status when its own read timeout ends a request
)

// ResponseHint names the likely cause of a failed request, and the setting to check.
func ResponseHint(res forward.Result) string { return failureOf(res, time.Time{}).hint() }

// hint names the likely cause of repeated failures like f, and the setting to check.
func (f Failure) hint() string {
	switch {
	case f.Reason == dedup.ReasonMissingID:
		return "messages have no ID where DEDUP_ID_FROM looks: " + MissingIDRemedy
	case f.Reason == dedup.ReasonConflict:
		return "messages with the same ID have different bodies: DEDUP_ID_FROM names a field that is not unique"

	case f.OfJob && f.wasCutOff():
		return "accepted jobs fall silent: " +
			"check that the service reaches SIDECAR_URL and reports working at least twice in FORWARD_SILENCE"
	case f.OfJob:
		return "the service reports that its jobs do not succeed: look at its log"
	case errors.Is(f.err, forward.ErrNotOffered):
		return "the service accepts jobs that it cannot report on: " +
			"set FORWARD_WORK_MAX, and have it answer 503 without Delivery-Report"

	case !f.wasSent():
		return "cannot build requests from the messages: check FORWARD_BODY and the placeholders of FORWARD_URL, " +
			"and see x-rabbitonce-error in the dead letters"
	default:
		return f.requestHint()
	}
}

// requestHint returns the hint for a request that was sent and failed. It goes by the error, or else by the status.
func (f Failure) requestHint() string {
	if hint := forward.FastCGIHint(f.err); hint != "" {
		return hint
	}

	is2xx := f.Status/100 == 2
	unlisted2xx := is2xx && f.Outcome == forward.Unknown && f.err == nil // not listed in FORWARD_STATUS_DONE
	connectionBroke := f.Status == 0 && f.err != nil && !errors.Is(f.err, forward.ErrTimeout)

	switch {
	case errors.Is(f.err, batchcodec.ErrNotListed):
		return batchcodec.NotListedRemedy
	case unlisted2xx:
		return unlistedHint
	case errors.Is(f.err, forward.ErrFailText):
		return "the service's responses contain FORWARD_FAIL_TEXT: look at its log"

	case errors.Is(f.err, forward.ErrAmbiguous503):
		return gatewayHint
	case errors.Is(f.err, forward.ErrNotHTTP):
		return "the response is not HTTP: check the port of FORWARD_URL, and use https:// if that port requires TLS"
	case connectionBroke:
		return "the connection ends without a complete response: check the service's log, " +
			"and use https:// in FORWARD_URL if the port requires TLS, or fastcgi:// if it is php-fpm's"
	default:
		return f.statusHint()
	}
}

// statusHint returns the hint for the HTTP status of a failed request.
func (f Failure) statusHint() string {
	switch f.Status {
	case 0: // no response
		return "the service sends no complete response: " +
			"check its log, and set FORWARD_TIMEOUT longer than the service's own timeout"

	case http.StatusNotFound:
		return pathHint + ". Behind Traefik, a stopped service gets 404 too: set FORWARD_HEALTH_PATH"
	case http.StatusMethodNotAllowed, http.StatusGone:
		return pathHint

	case http.StatusUnauthorized, http.StatusProxyAuthRequired:
		return credentialsHint
	case http.StatusForbidden:
		return credentialsHint + ". Or, as in Django and Spring, " + csrfHint + ". " + blockedHostHint

	case http.StatusBadRequest:
		return rejectHint + ". " + forward.HostHint
	case http.StatusUnprocessableEntity:
		if f.explained {
			return rejectHint
		}
		return rejectHint + ". Or, as in Rails, " + csrfHint
	case statusPageExpired:
		return csrfHint

	case http.StatusMisdirectedRequest:
		return "the server does not serve this host name: check FORWARD_URL, or set Host in FORWARD_HEADERS"
	case http.StatusConflict:
		return conflictHint
	case http.StatusUnsupportedMediaType:
		return "the service does not accept this content type: " +
			"add a line such as Content-Type: application/json to FORWARD_HEADERS " +
			"(FORWARD_CONTENT_TYPE applies only to messages without a type)"
	case http.StatusRequestEntityTooLarge, http.StatusRequestHeaderFieldsTooLarge:
		return "the request is too large for the service or a proxy in front of it: raise its limit"

	case http.StatusMovedPermanently, http.StatusFound, http.StatusSeeOther,
		http.StatusTemporaryRedirect, http.StatusPermanentRedirect:
		return "the service redirects to " + cmp.Or(f.location, "another page") + ", and redirects are not followed. " +
			"FORWARD_HEADERS may need credentials (if that is a login), Accept: application/json (a failed validation) or " +
			"X-Forwarded-Proto: https (a redirect to https). Use the final URL only if it is the handler itself: " +
			"a login page answers 200, and messages would be lost"

	case http.StatusTooManyRequests, http.StatusServiceUnavailable, http.StatusTooEarly:
		return "the service is overloaded or not ready: lower FORWARD_CONCURRENCY or set FORWARD_RATE"
	case statusClientClosed, http.StatusBadGateway, http.StatusGatewayTimeout:
		return gatewayHint
	}

	if f.Outcome == forward.Reject {
		return rejectHint
	}
	return "the service fails: look at its log"
}

// railsCSRFResponse matches what Rails answers to a missing CSRF token: a web page, the exception, or the status text.
var railsCSRFResponse = regexp.MustCompile(`(?i)<html|csrf|authenticity|unprocessable`)

// isExplained422 reports whether a response is a 422 whose body rules out the CSRF protection of Rails.
func isExplained422(res forward.Result) bool {
	return res.Status == http.StatusUnprocessableEntity && len(res.Excerpt) > 0 && !railsCSRFResponse.Match(res.Excerpt)
}
