package forward

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"syscall"
	"time"

	"rabbitonce/forward/internal/falsesuccess"
	"rabbitonce/forward/internal/fastcgi"
	"rabbitonce/forward/proxies"
)

// These are the conditions and outcomes of the rows in answer_rules.go, in their order.

const (
	// SlowRequest is the time after which an error probably comes from a time limit, whatever its status.
	SlowRequest = 10 * time.Second
	// late503 is how long a service may take to say that it is busy. Most time limits answer 503, without Retry-After.
	late503 = 2 * time.Second

	// statusClientClosed is a proxy's status for a request that it gave up, before or after passing it on.
	statusClientClosed = 499
)

func gives(outcome Outcome) func(*evidence) Outcome {
	return func(*evidence) Outcome { return outcome }
}

func asBuildError(e *evidence) Outcome { return outcomeOfBodyError(e.failure) }

func asNamed(e *evidence) Outcome { return e.Requested }

func asListed(e *evidence) Outcome { return e.listing.outcome }

// joinProblems returns an error that wraps both, or the one that is not nil.
func joinProblems(problem, detail error) error {
	switch {
	case problem == nil:
		return detail
	case detail == nil:
		return problem
	default:
		return fmt.Errorf("%w: %w", problem, detail)
	}
}

// Without a complete answer.

func stoppedAt(step step) func(*evidence) bool {
	return func(e *evidence) bool { return e.step == step }
}

func failedWith(err error) func(*evidence) bool {
	return func(e *evidence) bool { return e.failure != nil && errors.Is(e.failure, err) }
}

func connectionBroke(e *evidence) bool {
	if e.failure == nil {
		return false
	}

	for _, sign := range []error{io.ErrUnexpectedEOF, syscall.ECONNRESET, syscall.EPIPE, fastcgi.ErrNoAnswer, fastcgi.ErrCutOff} {
		if errors.Is(e.failure, sign) {
			return true
		}
	}
	return false
}

// What an answer says besides its status.

func stoppedAtDoneText(e *evidence) bool { return e.stoppedAtDoneText }

func contradictsItself(e *evidence) bool { return e.action.contradictory }

func isNamed(e *evidence) bool { return e.Requested != Unknown }

func phpReports(problem error) func(*evidence) bool {
	return func(e *evidence) bool { return e.phpProblem == problem } //nolint:errorlint // it is never wrapped
}

// scriptDiedAfter2xx is unknown because the script may have died before or after its work.
func scriptDiedAfter2xx(e *evidence) bool {
	return e.phpProblem == error(fastcgi.ErrFatal) && is2xx(e.Status) //nolint:errorlint // it is never wrapped
}

func hasFailText(e *evidence) bool { return e.failText != nil }

// hasFailTextForSearch reports whether the search decides. As the health check, it makes the text match any error, and
// GraphQL can report one after it has saved. A doubtful rejection is left to the search as well.
func hasFailTextForSearch(e *evidence) bool {
	return hasFailText(e) && (e.config.HealthPath == healthByLookup || e.config.sharesRejection(e.Status))
}

func loginHasEnded(e *evidence) bool { return e.loginEnded }

// isTemporary reports whether Retry-After makes a deferral of the status. Some rate limits answer 403, work in progress
// gets 409, and for 413 see RFC 9110, 15.5.14. FORWARD_STATUS_DEFER names all deferrals, but must not make a dead letter
// of work in progress.
func isTemporary(e *evidence) bool {
	if !e.hasRetryAfter || isListed(e) {
		return false
	}

	switch e.Status {
	case http.StatusForbidden, http.StatusRequestEntityTooLarge:
		return len(e.config.StatusDefer) == 0
	case http.StatusConflict:
		return len(e.config.StatusDefer) == 0 || !e.config.hasOwnHandler()
	default:
		return false
	}
}

// The status.

func isUnlisted2xx(e *evidence) bool {
	if isListed(e) {
		return is2xx(e.Status) && e.listing.outcome == Unknown
	}
	return is2xx(e.Status) && len(e.config.StatusDone) > 0 && !e.config.Batches() // a batch's results need a body, which 204 lacks
}

func isListed(e *evidence) bool { return e.listing.isListed }

func isSuccessStatus(e *evidence) bool { return is2xx(e.Status) }

// gatewayGaveUp reports whether a proxy says that it has no answer to a request that it may have passed on.
func gatewayGaveUp(e *evidence) bool {
	return e.Status == statusClientClosed || e.Status == http.StatusBadGateway || e.Status == http.StatusGatewayTimeout
}

// withoutOwnHandler limits a condition to applications, which often commit, then read or render something, and throw.
func withoutOwnHandler(applies func(*evidence) bool) func(*evidence) bool {
	return func(e *evidence) bool { return applies(e) && !e.config.hasOwnHandler() }
}

// hasOwnHandler reports whether the handler was written for rabbitonce, so that its errors mean that nothing was saved.
// Long work needs a handler that reports.
func (c *Config) hasOwnHandler() bool { return c.hasInbox() || c.LongWork() }

func (c *Config) hasInbox() bool { return c.OnUnknown == UnknownRetry || c.OnUnknown == UnknownTable }

func hasStatus(status int) func(*evidence) bool {
	return func(e *evidence) bool { return e.Status == status }
}

func isStock500(e *evidence) bool {
	return e.Status == http.StatusInternalServerError && e.Origin == FromProxy
}

// isServerError reports whether the status can end a request at any point. Frameworks send 408 for their own time limit.
func isServerError(e *evidence) bool {
	return is5xx(e.Status) && e.Status != http.StatusServiceUnavailable || e.Status == http.StatusRequestTimeout
}

// isFormRedirect reports whether the status may be how a form reports its success. The other redirects ask for the request
// to be sent elsewhere.
func isFormRedirect(e *evidence) bool {
	return e.Status == http.StatusFound || e.Status == http.StatusSeeOther
}

// isNotAcceptable reports a 406 whose work no inbox protects. That status is about the answer, and not about the message
// (RFC 9110, 15.5.7).
func isNotAcceptable(e *evidence) bool {
	return e.Status == http.StatusNotAcceptable && !e.config.hasInbox()
}

func isDefaultDeferral(e *evidence) bool {
	return asksToWait(e.Status) && len(e.config.StatusDefer) == 0
}

func asksToWait(status int) bool {
	switch status {
	case http.StatusConflict, http.StatusTooEarly, http.StatusTooManyRequests, http.StatusServiceUnavailable:
		return true
	}
	return false
}

// isDefaultRejection reports whether a 4xx is about the message, and not about the login, the route or the time.
func isDefaultRejection(e *evidence) bool {
	switch e.Status {
	case http.StatusUnauthorized, http.StatusForbidden, http.StatusNotFound,
		http.StatusMethodNotAllowed, http.StatusRequestTimeout, http.StatusMisdirectedRequest:
		return false
	}
	return is4xx(e.Status) && !asksToWait(e.Status) && len(e.config.StatusReject) == 0
}

func isDefinedStatus(e *evidence) bool { return lowestStatus <= e.Status && e.Status <= highestStatus }

func always(*evidence) bool { return true }

// Doubts of a success.

func lacksDoneText(e *evidence) bool { return e.lacksDoneText && e.stated == Done }

func trailerContradicts(e *evidence) bool { return e.trailerDiffers }

func acceptsWithoutOffer(e *evidence) bool { return e.stated == Accepted && e.request.ReportURL == "" }

func sessionHasFailed(e *evidence) bool { return e.sessionFailed }

// isUninspected holds until a success has been read to its end, and always for a job or a batch. Only a report, or the
// list in the body, confirms those.
func isUninspected(e *evidence) bool { return !e.isInspected }

func showsSourceCode(e *evidence) bool { return e.signs.SourceCode }

func showsFatalError(e *evidence) bool { return e.signs.FatalError }

func hasUnknownAction(e *evidence) bool { return e.action.unknownWord }

func saysDoneBeside5xx(e *evidence) bool { return isNamed(e) && is5xx(e.Status) }

// isConfirmedByHandler reports whether the answer has what only a handler sends: Delivery-Action, or FORWARD_DONE_TEXT.
func isConfirmedByHandler(e *evidence) bool { return isNamed(e) || e.config.DoneText != "" }

func showsLoginRedirect(e *evidence) bool { return e.signs.LoginRedirect }

// showsEarlyOutput includes a stray blank line or byte order mark, which may have sent the headers before the script could
// accept a job.
func showsEarlyOutput(e *evidence) bool {
	return e.signs.EarlyOutput || e.signs.Blank && e.request.ReportURL != ""
}

func showsWebPage(e *evidence) bool { return e.signs.WebPage }

// ignoresBody reports whether the rest of the body does not count: it shows nothing, FORWARD_STATUS_DONE lists every
// 2xx, or a caller gets it as the reply.
func ignoresBody(e *evidence) bool {
	return e.signs == falsesuccess.Signs{} || e.request.KeepAnswer || e.config.StatusDone.HasAll2xx()
}

// mayEchoError reports whether the message itself looks like an error, so that a success which returns it does too.
func mayEchoError(e *evidence) bool {
	return e.signs.ErrorBody && falsesuccess.HasError(e.request.Body)
}

func showsErrorBody(e *evidence) bool { return e.signs.ErrorBody }

func showsTrouble(e *evidence) bool { return e.signs.Trouble }

func showsEmptyFromProxy(e *evidence) bool { return e.signs.EmptyFromProxy }

// Doubts of an error.

func wasNotSent(e *evidence) bool { return e.step == building }

func isAmbiguous503(e *evidence) bool { return e.Origin == FromProxyAmbiguous && !isListed(e) }

// repeatsNothing reports whether believing the error cannot repeat work: a repeat is harmless, or none follows.
//
// Some gateways give up with 400. Under deadletter, doubting that changes only the dead letter's reason. The other
// settings would send an invalid message again and again.
func repeatsNothing(e *evidence) bool {
	mayBeGateways400 := e.Status == http.StatusBadRequest && e.config.OnUnknown == UnknownDeadLetter
	return e.config.OnUnknown == UnknownRetry || e.stated == Reject && !mayBeGateways400
}

func isSlowWithSearch(e *evidence) bool { return e.Elapsed >= SlowRequest && e.config.Searches() }

func meansWhatIsListed(e *evidence) bool { return isListed(e) && e.listing.outcome == e.stated }

func wasNotPassedOn(e *evidence) bool {
	return e.Status == http.StatusServiceUnavailable && e.Origin == FromProxy && proxies.MeansNotPassedOn(e.Excerpt)
}

// mayBeFormsSuccess reports whether a handler's redirect may report a success. An operator who has set FORWARD_STATUS_DONE
// has said what a success is.
func mayBeFormsSuccess(e *evidence) bool {
	return isFormRedirect(e) && e.config.hasOwnHandler() && len(e.config.StatusDone) == 0 && !falsesuccess.IsLoginLocation(e.Location)
}

func isLate(e *evidence) bool {
	namesDelay := e.stated == Defer && e.delay > 0
	isLate503 := e.Status == http.StatusServiceUnavailable && !namesDelay && e.Elapsed >= late503
	return e.Elapsed >= SlowRequest || isLate503
}
