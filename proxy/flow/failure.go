package flow

import (
	"cmp"
	"errors"
	"net/http"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/forward"
	"rabbitonce/proxy/internal/batchcodec"
	"rabbitonce/proxy/internal/failure"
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
		"In PHP, look for output before the status is set. If a login or maintenance page answers, set FORWARD_HEALTH_PATH and FORWARD_HEALTH_STATUS"
	pathHint        = "the service does not know the path or does not accept POST there: check FORWARD_URL"
	csrfHint        = "CSRF protection refuses the POST: exempt the route from it"
	rejectHint      = "the service rejects the messages: check its log, FORWARD_URL, and whether FORWARD_BODY should unwrap an envelope"
	laterRejectHint = "the service rejects these messages, although it accepted earlier ones: " +
		"its response shows whether the messages or a change of the service are the cause"
	credentialsHint = "the service requires credentials: put them into FORWARD_URL or FORWARD_HEADERS"
	gatewayHint     = "a proxy in front of the service gets no response from it: check the service and the proxy's timeout. " +
		"If the service is down, the probe has missed that: " + proxyprobe.HealthRemedy

	statusPageExpired  = 419 // Laravel's status for a missing CSRF token
	statusClientClosed = 499 // Traefik's status when its own read timeout ends a request
)

// Failure describes why a message did not succeed.
type Failure struct {
	Outcome forward.Outcome // unused if Reason is set
	Status  int             // 0 without a response
	Reason  dedup.Reason    // missing ID or conflict: no request was made
	Began   time.Time       // start of the request
	OfJob   bool            // the outcome was reported, or is unknown because the job fell silent

	location string // of a redirect
	err      error

	shape      uint64 // of the message
	unfamiliar bool   // the message may be the cause, and none of its shape has succeeded
}

func failureOf(res forward.Result, began time.Time) Failure {
	return Failure{Outcome: res.Outcome, Status: res.Status, Began: began, location: res.Location, err: res.Err}
}

// ResponseHint names the likely cause of a failed request, and the setting to check.
func ResponseHint(res forward.Result) string { return failureOf(res, time.Time{}).hint() }

// sent reports whether a request was made. One that cannot be built from the message is a reject without a status.
func (f Failure) sent() bool {
	return f.Reason == 0 && (f.Outcome != forward.Reject || f.Status != 0 || f.OfJob)
}

// cutOff reports whether the request ended without a response.
func (f Failure) cutOff() bool { return f.Outcome == forward.Unknown && f.Status == 0 && f.Reason == 0 }

func (f Failure) String() string { return f.described().String() }

func (f Failure) described() failure.Failure {
	switch {
	case f.Reason != 0:
		return failure.Failure{Kind: failure.Unsent, Reason: f.Reason}
	case f.OfJob:
		return failure.Failure{Kind: failure.Job, Outcome: f.Outcome, Status: f.Status}
	}
	return failure.Failure{Kind: failure.Request, Outcome: f.Outcome, Status: f.Status}
}

// hint names the likely cause of repeated failures like f, and the setting to check.
func (f Failure) hint() string {
	switch {
	case f.Reason == dedup.ReasonMissingID:
		return "messages have no ID where DEDUP_ID_FROM looks: " + MissingIDRemedy
	case f.Reason == dedup.ReasonConflict:
		return "messages with the same ID have different bodies: DEDUP_ID_FROM names a field that is not unique"
	case f.OfJob && f.cutOff():
		return "accepted jobs fall silent: check that the service reaches SIDECAR_URL and reports working at least twice in FORWARD_SILENCE"
	case f.OfJob:
		return "the service reports that its jobs do not succeed: look at its log"
	case errors.Is(f.err, forward.ErrNotOffered):
		return "the service accepts jobs that it cannot report on: set FORWARD_WORK_MAX, and have it answer 503 without Delivery-Report"
	case !f.sent():
		return "cannot build requests from the messages: check FORWARD_BODY and the placeholders of FORWARD_URL, " +
			"and see x-rabbitonce-error in the dead letters"
	case forward.FastCGIHint(f.err) != "":
		return forward.FastCGIHint(f.err)
	case errors.Is(f.err, batchcodec.ErrNotListed):
		return batchcodec.Remedy
	case f.Outcome == forward.Unknown && f.Status/100 == 2 && f.err == nil:
		return unlistedHint
	case errors.Is(f.err, forward.ErrFailText):
		return "the service's responses contain FORWARD_FAIL_TEXT: look at its log"
	case errors.Is(f.err, forward.ErrAmbiguous503):
		return gatewayHint
	case errors.Is(f.err, forward.ErrNotHTTP):
		return "the response is not HTTP: check the port of FORWARD_URL, and use https:// if that port requires TLS"
	case f.Status == 0 && f.err != nil && !errors.Is(f.err, forward.ErrTimeout):
		return "the connection ends without a complete response: check the service's log, and use https:// in FORWARD_URL if the port requires TLS" +
			", or fastcgi:// if it is php-fpm's"
	}
	switch f.Status {
	case 0:
		return "the service sends no complete response: check its log, and set FORWARD_TIMEOUT longer than the service's own timeout"
	case http.StatusNotFound:
		return pathHint + ". Behind Traefik, a stopped service gets 404 too: set FORWARD_HEALTH_PATH"
	case http.StatusMethodNotAllowed, http.StatusGone:
		return pathHint
	case http.StatusUnauthorized, http.StatusProxyAuthRequired:
		return credentialsHint
	case http.StatusForbidden:
		return credentialsHint + ". Or, as in Django and Spring, " + csrfHint
	case http.StatusBadRequest:
		return rejectHint + ". " + forward.HostHint
	case http.StatusUnprocessableEntity:
		return rejectHint + ". Or, as in Rails, " + csrfHint
	case statusPageExpired:
		return csrfHint
	case http.StatusMisdirectedRequest:
		return "the server does not serve this host name: check FORWARD_URL, or set Host in FORWARD_HEADERS"
	case http.StatusConflict:
		return conflictHint
	case http.StatusUnsupportedMediaType:
		return "the service does not accept this content type: add a line such as Content-Type: application/json to FORWARD_HEADERS " +
			"(FORWARD_CONTENT_TYPE applies only to messages without a type)"
	case http.StatusRequestEntityTooLarge, http.StatusRequestHeaderFieldsTooLarge:
		return "the request is too large for the service or a proxy in front of it: raise its limit"
	case http.StatusMovedPermanently, http.StatusFound, http.StatusSeeOther, http.StatusTemporaryRedirect, http.StatusPermanentRedirect:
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
