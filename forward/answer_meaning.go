package forward

import (
	"errors"
	"fmt"
	"net/http"
	"time"

	"rabbitonce/forward/internal/falsesuccess"
	"rabbitonce/forward/proxies"
)

// This file decides what an answer means. A message is sent again only if the service cannot have handled it, or asks for
// it. So a guess may make an outcome unknown, but never causes a resend or an ack.
//
//  1. Delivery-Action names the outcome.
//  2. Otherwise a FORWARD_STATUS_* setting that lists the status does.
//  3. Otherwise defaultOutcome does, which is the table of statuses.
//  4. doubtError then makes an error unknown if it came late, or is a page that a proxy also sends after the work.
//
// Two checks need more than the status: a success that looks like an error is unknown (answer_falsesuccess.go), and a rejection or
// redirect is a failure if the health path shows that the login has ended (health_after_rejection.go).

const (
	// SlowRequest is the time after which an error probably comes from a time limit, whatever its status.
	SlowRequest = 10 * time.Second
	// late503 is how long a service may take to say that it is busy. Most time limits answer 503, without Retry-After.
	late503 = 2 * time.Second

	// statusClientClosed is a proxy's status for a request that it gave up, before or after passing it on.
	statusClientClosed = 499
)

// Result.Err wraps one of these if an error counts as unknown, although no setting lists its status so.
var (
	ErrServerError  = errors.New("the service may have saved the work before this error")
	ErrFormRedirect = errors.New("the answer is a redirect, which a form also sends after it has saved")
	ErrStock500     = errors.New("the web server sends this 500 also if the service dies during the request")
	ErrAmbiguous503 = errors.New("the proxy sends this 503 also if the service dies during the request")
	ErrLateError    = errors.New("the error came late, as from a time limit that lets the work go on")

	// ErrLateDeferral is the ErrLateError of a deferral. Result.RetryAfter keeps its delay.
	ErrLateDeferral = fmt.Errorf("%w", ErrLateError)
)

// defaultOutcome returns the outcome of a status that no setting lists.
func (c *Config) defaultOutcome(status int) Outcome {
	switch {
	case is2xx(status):
		return Done
	case gatewayGaveUp(status):
		return Unknown

	// An application often commits, then reads or renders something, and throws.
	case isServerError(status) && !c.believesErrors():
		return Unknown
	case isFormRedirect(status) && !c.believesErrors():
		return Unknown
	case status == http.StatusConflict && !c.believesErrors():
		return Reject

	case asksToWait(status):
		return Defer
	case is4xx(status) && blamesMessage(status):
		return Reject
	default:
		return Fail
	}
}

// believesErrors reports whether the handler was written for rabbitonce, so that its errors mean that nothing was saved.
// The policies retry and table need a handler with an inbox, and long work one that reports.
func (c *Config) believesErrors() bool {
	return c.OnUnknown == UnknownRetry || c.OnUnknown == UnknownTable || c.LongWork()
}

// gatewayGaveUp reports whether a proxy says that it has no answer to a request that it may have passed on.
func gatewayGaveUp(status int) bool {
	return status == statusClientClosed || status == http.StatusBadGateway || status == http.StatusGatewayTimeout
}

// isServerError reports whether a status can end a request at any point. Frameworks send 408 for their own time limit.
func isServerError(status int) bool {
	return is5xx(status) && status != http.StatusServiceUnavailable || status == http.StatusRequestTimeout
}

// isFormRedirect reports whether a status may be how a form reports its success. The other redirects ask for the request
// to be sent elsewhere.
func isFormRedirect(status int) bool {
	return status == http.StatusFound || status == http.StatusSeeOther
}

func asksToWait(status int) bool {
	switch status {
	case http.StatusConflict, http.StatusTooEarly, http.StatusTooManyRequests, http.StatusServiceUnavailable:
		return true
	}
	return false
}

// blamesMessage reports whether a 4xx is about the message, and not about the login, the route or the time.
func blamesMessage(status int) bool {
	switch status {
	case http.StatusUnauthorized, http.StatusForbidden, http.StatusNotFound,
		http.StatusMethodNotAllowed, http.StatusRequestTimeout, http.StatusMisdirectedRequest:
		return false
	}
	return true
}

// mayBeTemporary reports whether Retry-After makes a deferral of a status. Some rate limits answer 403, work in progress
// gets 409, and for 413 see RFC 9110, 15.5.14.
func mayBeTemporary(status int) bool {
	return status == http.StatusForbidden || status == http.StatusConflict || status == http.StatusRequestEntityTooLarge
}

// statusTable holds the meaning of each status from lowestStatus to highestStatus.
type statusTable struct {
	byStatus  [statusCount]Outcome
	temporary [statusCount]bool // Retry-After makes it a deferral

	trustsAll2xx bool // FORWARD_STATUS_DONE lists them all, which says that none reports an error
}

// outcomes builds the status table.
func (c *Config) outcomes() statusTable {
	table := statusTable{trustsAll2xx: c.StatusDone.HasAll2xx()}

	for status := lowestStatus; status <= highestStatus; status++ {
		table.byStatus[status-lowestStatus] = c.OutcomeOf(status)
		table.temporary[status-lowestStatus] = c.obeysRetryAfter(status)
	}
	return table
}

// obeysRetryAfter reports whether Retry-After makes a deferral of a status under these settings. FORWARD_STATUS_DEFER names all
// deferrals, but must not make a dead letter of work in progress.
func (c *Config) obeysRetryAfter(status int) bool {
	isRejectedConflict := status == http.StatusConflict && c.OutcomeOf(status) == Reject
	return mayBeTemporary(status) && !c.ListsStatus(status) && (len(c.StatusDefer) == 0 || isRejectedConflict)
}

// OutcomeOf returns what a status from 200 to 599 means under these settings. A list replaces the default list of its outcome,
// but takes no doubt away: a status after which the work may be saved is sent again only if a list says so.
func (c *Config) OutcomeOf(status int) Outcome {
	if outcome, isListed := c.listedOutcome(status); isListed {
		return outcome
	}

	outcome := c.defaultOutcome(status)

	switch {
	case outcome == Done && len(c.StatusDone) > 0 && !c.Batches(): // a batch's results need a body, which 204 lacks
		return Unknown
	case outcome == Defer && len(c.StatusDefer) > 0:
		return Fail
	case outcome == Reject && len(c.StatusReject) > 0 && status != http.StatusConflict:
		return Fail
	default:
		return outcome
	}
}

func (t *statusTable) outcome(status int) Outcome {
	if status < lowestStatus || status > highestStatus {
		return Unknown
	}
	return t.byStatus[status-lowestStatus]
}

// classify returns the outcome of an answer by its status and headers and, for Defer, the delay that the service requested.
func (t *statusTable) classify(status int, header http.Header, now time.Time) (Outcome, time.Duration) {
	if status < lowestStatus { // not a final answer, so its headers do not count
		return Unknown, 0
	}

	outcome := t.outcome(status)
	action := parseAction(header)
	switch {
	case action.contradictory:
		outcome = Unknown
	case action.outcome != Unknown: // Delivery-Action names an outcome
		outcome = action.outcome
	case status <= highestStatus && t.temporary[status-lowestStatus] && header.Get("Retry-After") != "":
		outcome = Defer
	}

	if outcome != Defer {
		return outcome, 0
	}
	return Defer, ParseRetryAfter(header, now)
}

// doubtError makes an error Unknown unless it proves that the work was not done, and says why in Result.Err.
func (c *Config) doubtError(result *Result) {
	doubt := c.doubtOf(result)
	if doubt == nil {
		return
	}

	if !errors.Is(doubt, ErrLateDeferral) {
		result.RetryAfter = 0
	}
	if result.Err != nil {
		doubt = fmt.Errorf("%w: %w", doubt, result.Err)
	}
	result.Outcome = Unknown
	result.Err = doubt
}

// doubtOf returns why the work may be done in spite of an error, or nil.
func (c *Config) doubtOf(result *Result) error {
	isNamed := result.Requested != Unknown // no gateway writes Delivery-Action
	wouldResend := result.Outcome == Fail || result.Outcome == Defer

	switch {
	case result.Succeeded(), isNamed:
		return nil
	case result.Outcome == Unknown:
		return c.doubtOfStatus(result)
	case result.Origin == FromProxyAmbiguous && !c.ListsStatus(result.Status):
		return ErrAmbiguous503
	case c.OnUnknown == UnknownRetry: // a repeat is harmless
		return nil
	case wouldResend, c.mayBeGateways400(result):
		return c.doubtOfResend(result)
	default:
		return nil
	}
}

// doubtOfStatus says why defaultOutcome has made a complete answer unknown. It returns nil for any other unknown outcome.
func (c *Config) doubtOfStatus(result *Result) error {
	switch {
	case result.Err != nil, gatewayGaveUp(result.Status), c.ListsStatus(result.Status):
		return nil
	case isStock500(result):
		return ErrStock500
	case isServerError(result.Status):
		return ErrServerError
	case isFormRedirect(result.Status):
		return ErrFormRedirect
	default:
		return nil
	}
}

// doubtOfResend returns why an error may not be the service's own, prompt report that nothing was done, or nil.
func (c *Config) doubtOfResend(result *Result) error {
	late := ErrLateError
	if result.Outcome == Defer {
		late = ErrLateDeferral
	}

	listedAs, isListed := c.listedOutcome(result.Status)
	isSlow := result.Elapsed >= SlowRequest
	is503 := result.Status == http.StatusServiceUnavailable

	switch {
	case isSlow && c.Searches(): // a search makes doubt cheap, so it has no exceptions
		return late
	case isStock500(result) && !c.believesErrors(): // a list speaks for the handler, and this is not the handler's answer
		return ErrStock500
	case isListed && listedAs == result.Outcome:
		return nil
	case is503 && result.Origin == FromProxy && proxies.MeansNotPassedOn(result.Excerpt):
		return nil
	case isStock500(result):
		return ErrStock500
	case c.believesErrors() && c.mayBeFormsSuccess(result):
		return ErrFormRedirect
	case isSlow, is503 && result.RetryAfter == 0 && result.Elapsed >= late503:
		return late
	default:
		return nil
	}
}

func isStock500(result *Result) bool {
	return result.Status == http.StatusInternalServerError && result.Origin == FromProxy
}

// mayBeGateways400 reports whether a rejection may come from a gateway, some of which give up with 400. Under deadletter,
// doubting it changes only the dead letter's reason. The other policies would send an invalid message again and again.
func (c *Config) mayBeGateways400(result *Result) bool {
	return result.Outcome == Reject && result.Status == http.StatusBadRequest && c.OnUnknown == UnknownDeadLetter
}

// mayBeFormsSuccess reports whether a handler's redirect may report a success. An operator who has set FORWARD_STATUS_DONE
// has said what a success is.
func (c *Config) mayBeFormsSuccess(result *Result) bool {
	return isFormRedirect(result.Status) && len(c.StatusDone) == 0 && !falsesuccess.IsLoginLocation(result.Location)
}
