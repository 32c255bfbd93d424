package hint

import (
	"bytes"
	"errors"
	"regexp"
	"slices"
	"strings"

	"rabbitonce/forward"
	"rabbitonce/forward/batchcodec"
	"rabbitonce/forward/proxyprobe"
	"rabbitonce/proxy/body/jq"
	"rabbitonce/proxy/output"
)

// row is a sentence, and whether the sign that calls for it is there.
type row struct {
	hasSign  bool
	sentence string
}

// first returns the sentence of the first row that has its sign.
func first(rows []row) string {
	for _, row := range rows {
		if row.hasSign {
			return row.sentence
		}
	}
	return ""
}

const (
	statusPageExpired  = 419 // Laravel's status for a missing CSRF token
	statusClientClosed = 499 // Traefik's status when its own read timeout ends a request
)

var (
	// namesCSRF matches a page that gives a missing CSRF token as the cause.
	namesCSRF = regexp.MustCompile(`(?i)csrf (verification|token)|InvalidAuthenticityToken`)
	// mayBeRailsCSRF matches what Rails answers to a missing CSRF token: the exception, a stock page, or the stock JSON.
	mayBeRailsCSRF = regexp.MustCompile(
		`(?i)csrf|authenticity|change you wanted was rejected|Action Controller|^{"status":422,"error":"Unprocessable`)
)

// table returns the hints for a failed request, in order of precedence.
func (s Setup) table(result forward.Result) []row {
	is := func(reasons ...forward.Why) bool { return slices.Contains(reasons, result.Why) }
	status := func(statuses ...int) bool { return slices.Contains(statuses, result.Status) }

	isDry := s.IsDryRequest
	isUnlisted := is(forward.WhyUnlisted2xx)
	hasByteOrderMark := bytes.HasPrefix(result.Excerpt, []byte("\ufeff"))
	failedItself := result.Status >= 500 && !status(502, 504) || is(forward.WhyServerError)
	unconfirmed := s.ForUnconfirmed(result)
	connectionBroke := status(0) && is(forward.WhyBroken, forward.WhyIncomplete)
	mayBeTraefik := string(result.Excerpt) == "404 page not found\n"
	mayBeRails := status(422) && mayBeRailsCSRF.Match(result.Excerpt)
	isDenied := status(401, 403)
	isRejected := status(400, 422) || result.Outcome == forward.Reject

	return []row{
		{result.Why.IsFalseSuccess() && isDry, lookInService + unconfirmed}, // check has named the problem
		{result.Why.IsFalseSuccess(), output.ErrText(result.Err) + ". " + unconfirmed},
		{forward.FastCGIHint(result.Err) != "", forward.FastCGIHint(result.Err)},
		{is(forward.WhyUnfinishedAnswer), s.forUnfinishedAnswer()},
		{is(forward.WhyUnfinishedUpload), slowReader},
		{is(forward.WhyNotOffered), "the service accepts jobs that it cannot report on: " +
			"set FORWARD_WORK_MAX, and have it answer 503 without Delivery-Report"},
		{s.HasLogin && WithLogin(result) != "", WithLogin(result)},
		{errors.Is(result.Err, jq.ErrTooSlow), "no request is sent, because " + jq.ErrTooSlow.Error()},

		// Errors that can follow saved work.
		{isDry && failedItself && result.Outcome == forward.Unknown, readLog},
		{is(forward.WhyLate), "the error came late, so a time limit may have answered while the handler worked on: " +
			"find out why the service is slow"},
		{is(forward.WhyStock500), "the web server answered in the handler's place, as if a worker has died: look at its error log"},
		{is(forward.WhyNotAcceptable), output.ErrText(result.Err) + ". " + notAcceptable},
		{is(forward.WhyServerError), output.ErrText(result.Err) + ". " + s.forServerError()},

		// Successes that do not count.
		{is(forward.WhyNotListed), batchcodec.NotListedRemedy},
		{isUnlisted && isDry && hasByteOrderMark, ByteOrderMark},
		{isUnlisted && isDry, lookInService + unconfirmed},
		{isUnlisted, "FORWARD_STATUS_DONE does not list this status. " + unconfirmed},
		{is(forward.WhyNoDoneText), "the answer lacks FORWARD_DONE_TEXT. " + unconfirmed},
		{is(forward.WhyFailText), "the service's responses contain FORWARD_FAIL_TEXT: look at its log"},

		// No answer of the service.
		{is(forward.WhyAmbiguous503), s.forGatewayError()},
		{is(forward.WhyNotHTTP), "the response is not HTTP: check the port of FORWARD_URL, and use https:// if that port requires TLS"},
		{connectionBroke && (s.HasWorked || s.HasSpokenHTTP), broken + " for a crash"},
		{connectionBroke && strings.HasPrefix(s.Target, "https://"), broken +
			", and FORWARD_TLS_CERT_FILE if it requires a client certificate"},
		{connectionBroke, broken + ", and use https:// in FORWARD_URL if the port requires TLS, or fastcgi:// if it speaks FastCGI"},

		// Access.
		{isDenied && result.RetryAfter > 0, overloaded},
		{isDenied && namesCSRF.Match(result.Excerpt), csrf},
		{isDenied && s.HasWorked, "the service accepted earlier messages: its response shows whether the login has expired, " +
			"or only these messages are refused"},
		{status(403), credentials + ". Or, as in Django and Spring, " + csrf + ". " +
			"If the service refuses the host name, as Rails does outside config.hosts, set Host in FORWARD_HEADERS"},
		{status(401, 407), credentials},
		{status(statusPageExpired), csrf},

		// Other statuses that name their cause.
		{status(301, 302, 303, 307, 308), s.forRedirect(result)},
		{status(405), wrongPath + ". If it wants PUT, PATCH or DELETE, set FORWARD_METHOD"},
		{isDry && status(409), "its response shows the conflict. " + conflictAsSuccess},
		{status(409) && result.Outcome == forward.Reject, "the service rejects these messages with 409: its response shows the conflict"},
		{status(409), Conflict},
		{status(413, 431), "the request is too large for the service or a proxy in front of it: raise its limit"},
		{status(415), "the service does not accept this content type: " +
			"add a line such as Content-Type: application/json to FORWARD_HEADERS " +
			"(FORWARD_CONTENT_TYPE applies only to messages without a type). For a form or XML, put a template into FORWARD_BODY"},
		{status(421), "the server does not serve this host name: check FORWARD_URL, or set Host in FORWARD_HEADERS"},
		{status(statusClientClosed, 502, 504), s.forGatewayError()},

		// Guesses for a dry request, which puts no load on the service, and whose sample may be at fault.
		{isDry && status(500) && result.Outcome == forward.Fail, readLog + ". If that shows nothing, " + forDryOutcome(result)},
		{isDry && status(400), forDryOutcome(result) +
			". If the answer asks for a header, add it to FORWARD_HEADERS. " + forward.HostHint},
		{isDry && mayBeRails, forDryOutcome(result) + ". Or, as in Rails, " + csrf},
		{isDry, forDryOutcome(result)},

		// Guesses for a queue's requests.
		{status(0), "the service sends no complete response: look at its log"},
		{status(404) && mayBeTraefik && !s.HasHealthPath, wrongPath +
			". Behind Traefik, a stopped service gets 404 too: set FORWARD_HEALTH_PATH"},
		{status(404, 410) && s.HasWorked, "the service accepted earlier messages: its response shows what it cannot find"},
		{status(404, 410), wrongPath},
		{status(425, 429, 503), overloaded},
		{isRejected && s.HasWorked && namesCSRF.Match(result.Excerpt), "the session or its CSRF token has ended: " +
			"renew both in FORWARD_HEADERS"},
		{isRejected && s.HasWorked, "the service rejects these messages, although it accepted earlier ones: " +
			"its response shows whether the messages or a change of the service are the cause"},
		{status(400), rejects + ". " + forward.HostHint},
		{mayBeRails, rejects + ". Or, as in Rails, " + csrf},
		{isRejected, rejects},
		{true, "the service fails. " + s.forServerError()},
	}
}

func (s Setup) forGatewayError() string {
	if s.HasHealthPath {
		return gateway
	}
	return gateway + ". If the service is down, the probe has missed that: " + proxyprobe.HealthRemedy
}

// forDryOutcome returns what to try after a dry request whose answer names no cause.
func forDryOutcome(result forward.Result) string {
	const orRemap = ", or change the meaning of this status with FORWARD_STATUS_*"

	switch result.Outcome {
	case forward.Defer:
		return "wait until the service is ready" + orRemap
	case forward.Fail:
		return "check the path of FORWARD_URL and the credentials in FORWARD_HEADERS" + orRemap
	case forward.Reject:
		return "send a body that the service accepts (a template in FORWARD_BODY can make a form, XML or other JSON of it)" + orRemap
	}

	if result.Status == 0 || result.Why == forward.WhyTimeout {
		return "check that the service answers within FORWARD_TIMEOUT"
	}
	return "read in the response why the service refuses the request, and correct the sample, FORWARD_BODY or FORWARD_URL"
}
