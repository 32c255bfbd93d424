package hint

import (
	"rabbitonce/forward"
	"rabbitonce/proxy/output"
	"rabbitonce/proxy/status/failure"
)

const (
	drainBeforeRestart = "Look in the service's log for a crash. If it was restarted, run rabbitonce drain before each restart " +
		"(" + output.ManualAddress + "docs/3-run/operations.md#before-the-service-stops)"

	notAcceptable = "Read in its log why it cannot. " +
		"If it needs another type than JSON, put an Accept header with that type into FORWARD_HEADERS"
)

// ForDeadLetter returns the error of a request for its dead letter, which is where a team first meets an unknown outcome.
// So the text goes on to say how to get fewer of them. It fits into the 512 bytes of a dead letter's header.
func (s Setup) ForDeadLetter(result forward.Result) string {
	problem := output.ErrText(result.Err)

	advice := s.ForFalseSuccess(result.Why)
	switch result.Why {
	case forward.WhyServerError, forward.WhyLate:
		advice = s.forServerError()
	case forward.WhyFormRedirect:
		advice = s.forDoubtedRedirect(result)
	case forward.WhyNotAcceptable:
		advice = notAcceptable
	case forward.WhyBroken:
		advice = drainBeforeRestart
	case forward.WhyTimeout:
		advice = "Look in the service for a lock. If it has too few workers, lower FORWARD_CONCURRENCY"
	}

	if advice == "" {
		return problem
	}
	return failure.WithAdvice(problem, advice)
}

// forServerError is the advice after an error of the service, as sentences without the last period.
func (s Setup) forServerError() string {
	const readCause = "Read the cause in the service's log. If its database is down, "

	if s.HasHealthPath {
		return readCause + "the health path must check the database, so that the queue waits"
	}
	return readCause + "set FORWARD_HEALTH_PATH to a path that checks the database, so that the queue waits"
}

// ForFalseSuccess returns the remedy for a success that looks like an error, as sentences without the last period. For any
// other reason it returns "". No remedy lets an error count as done, or repeats work that may be done.
func (s Setup) ForFalseSuccess(why forward.Why) string {
	const (
		textInBody     = "a text that only a success has, " + doneTextPlace
		textInLocation = "a part of the Location that only a success has"
		readError      = "Read the error in the response, and remove its cause in the service"
	)

	switch why {
	case forward.WhySourceCode:
		return "Make the web server run the script, and begin the script with the long form of PHP's opening tag"
	case forward.WhyFatalError:
		return "Look at PHP's log, and repair the error. It may have come before or after the work was saved"
	case forward.WhyUnknownAction:
		return "Let the handler send defer, fail, reject or accepted, and no such header with a success"
	case forward.WhyDoneBesideError:
		return "Look at the service's log. Remove that header, which survives an exception, and answer 204 after the commit"
	case forward.WhyEarlyOutput:
		return "Remove any blank line or byte order mark before PHP's opening tag, and turn on output_buffering"
	case forward.WhyWebPage:
		return s.ifWorkIsDone(textInBody) + ". Otherwise look for a login, maintenance or error page at FORWARD_URL"
	case forward.WhyLoginRedirect:
		return s.ifWorkIsDone(textInLocation) + ". Otherwise renew the login in FORWARD_HEADERS, or set FORWARD_LOGIN_URL"
	case forward.WhyEchoedError:
		return readError + ". If the service only echoes the message, and never reports its own errors with a 2xx, set " +
			s.allSuccesses() + ": every error in the body of a 2xx then counts as done"
	case forward.WhyErrorBody:
		return readError + ". " + s.ifWorkIsDone(textInBody)
	case forward.WhyTroubleText:
		return readError + ". If this text is a success, set " + s.allSuccesses() +
			": a failure that gets a 2xx, as after PHP's die, is then lost. So do that only if there is none"
	case forward.WhyEmptyFromProxy:
		return "Check that a route of Caddy matches the host and path of FORWARD_URL. If the service did the work, let it answer 204"
	default:
		return ""
	}
}

// ifWorkIsDone says how to make an answer count that is the service's success. doneText describes FORWARD_DONE_TEXT.
func (s Setup) ifWorkIsDone(doneText string) string {
	if s.HasLongWork { // which refuses FORWARD_DONE_TEXT
		return "If the service did the work, let it answer 204 after its commit"
	}
	return "If the service did the work, set FORWARD_DONE_TEXT to " + doneText
}

// allSuccesses returns FORWARD_STATUS_DONE with every 2xx. It leaves out the 202 that can accept a job.
func (s Setup) allSuccesses() string {
	setting := "FORWARD_STATUS_DONE=200-299"
	if s.HasLongWork {
		setting = "FORWARD_STATUS_DONE=200-201,203-299"
	}

	if others := s.StatusDone.Above2xx(); len(others) > 0 {
		setting += "," + others.String()
	}
	return setting
}

// These are for a success whose exchange has not ended, which its status would hide.
const (
	// EarlyDoneText is the hint for forward.WhyEarlyDoneText.
	EarlyDoneText = "once FORWARD_DONE_TEXT is found in a long answer, rabbitonce hangs up after two seconds, " +
		"which can abort the handler. Look in the service whether the work was saved. The text must be " + doneTextPlace

	slowReader = "the service answers with a success before it has read the body, and then reads slowly: " +
		"have it read the body before it answers, and set FORWARD_TIMEOUT long enough for that"
)

func (s Setup) forUnfinishedAnswer() string {
	const hint = "the service begins a long answer with a success, and does not end it: " +
		"look in its log for an exception, or for a request that outlasts FORWARD_TIMEOUT"

	if s.HasBatches || s.HasLongWork { // which refuse FORWARD_DONE_TEXT
		return hint
	}
	return hint + ". If a text is " + doneTextPlace + ", set FORWARD_DONE_TEXT to that text"
}
