package forward

import (
	"errors"
	"net/http"

	"rabbitonce/forward/internal/fastcgi"
)

// This file decides what a request means, and no other file sets its outcome. A message is sent again only if the service
// cannot have handled it, or asks for it.
//
// The table has two parts, and in each the first row that applies decides. A meaning says what the answer states. A doubt
// is a guess that the statement is false. It can only make the outcome Unknown, and so never causes a resend or an ack.
//
// answer_evidence.go has what the rows look at. Package batchcodec derives each message's result from that of its batch.

// meaning is a row that states an outcome. A problem becomes Result.Err.
type meaning struct {
	why     Why
	applies func(*evidence) bool
	outcome func(*evidence) Outcome
	problem error
}

var meanings = []meaning{
	// There is no complete answer. Result.Err says what has happened instead.
	{WhyUnbuilt, stoppedAt(building), asBuildError, nil},
	{WhyUnsent, stoppedAt(connecting), gives(Unreachable), nil},
	{WhyUnfinishedAnswer, stoppedAt(readingRest), gives(Unknown), nil},
	{WhyUnfinishedUpload, stoppedAt(uploading), gives(Unknown), nil},
	{WhyTimeout, failedWith(ErrTimeout), gives(Unknown), nil},
	{WhyNotHTTP, failedWith(ErrNotHTTP), gives(Unknown), nil},
	{WhyBroken, connectionBroke, gives(Unknown), nil},
	{WhyIncomplete, stoppedAt(awaitingAnswer), gives(Unknown), nil},

	// The answer says more than its status.
	{WhyEarlyDoneText, stoppedAtDoneText, gives(Done), nil},
	{WhyContradiction, contradictsItself, gives(Unknown), errContradiction},
	{WhyNamed, isNamed, asNamed, nil},
	{WhyNoScript, phpReports(fastcgi.ErrScript), gives(Fail), fastcgi.ErrScript},
	{WhyScriptDied, scriptDiedAfter2xx, gives(Unknown), fastcgi.ErrFatal},
	{WhyFailText, hasFailTextForSearch, gives(Unknown), ErrFailText},
	{WhyFailText, hasFailText, gives(Fail), ErrFailText},
	{WhyLoginEnded, loginHasEnded, gives(Fail), nil},
	{WhyRetryAfter, isTemporary, gives(Defer), nil},

	// The status. A list replaces the default list of its outcome, but takes no doubt away.
	{WhyUnlisted2xx, isUnlisted2xx, gives(Unknown), nil},
	{WhyListed, isListed, asListed, nil},
	{WhyStatus, isSuccessStatus, gives(Done), nil},
	{WhyGateway, gatewayGaveUp, gives(Unknown), nil},
	{WhyStock500, withoutOwnHandler(isStock500), gives(Unknown), errStock500},
	{WhyServerError, withoutOwnHandler(isServerError), gives(Unknown), errors.New("the service may have saved the work before this error")},
	{WhyFormRedirect, withoutOwnHandler(isFormRedirect), gives(Unknown), errFormRedirect},
	{WhyNotAcceptable, isNotAcceptable, gives(Unknown), errors.New("a framework sends 406 after the work, if it cannot render the answer")},
	{WhyStatus, withoutOwnHandler(hasStatus(http.StatusConflict)), gives(Reject), nil},
	{WhyStatus, isDefaultDeferral, gives(Defer), nil},
	{WhyStatus, isDefaultRejection, gives(Reject), nil},
	{WhyStatus, isDefinedStatus, gives(Fail), nil},
	{WhyStatus, always, gives(Unknown), nil},
}

// doubt is a row that makes the stated outcome Unknown. Its problem becomes Result.Err. A row without one ends the doubts.
type doubt struct {
	why     Why
	applies func(*evidence) bool
	problem error
}

// doubtsOfSuccess follow the meanings Done and Accepted.
var doubtsOfSuccess = []doubt{
	{WhyNoDoneText, lacksDoneText, errors.New("the answer lacks FORWARD_DONE_TEXT")},
	{WhyContradiction, trailerContradicts, errContradiction},
	{WhyNotOffered, acceptsWithoutOffer, errors.New(
		"the service answered accepted to a request without Delivery-Report, which requires FORWARD_WORK_MAX")},
	{WhySessionFailed, sessionHasFailed, errors.New("the status does not count as done, because its session then failed the health check")},
	believed(isUninspected),

	{WhySourceCode, showsSourceCode, errors.New("the answer is PHP source code")}, // which also contains FORWARD_DONE_TEXT
	{WhyFatalError, showsFatalError, errors.New("the answer has a fatal error of PHP")},
	{WhyUnknownAction, hasUnknownAction, errors.New("Delivery-Action has an unknown word")},
	{WhyDoneBesideError, saysDoneBeside5xx, errors.New("Delivery-Action says done beside a server error")},
	believed(isConfirmedByHandler),

	{WhyLoginRedirect, showsLoginRedirect, errors.New("the answer is a redirect to a login")},
	{WhyEarlyOutput, showsEarlyOutput, errors.New("the script's output came before its headers, so its status may be lost")},
	{WhyWebPage, showsWebPage, errors.New("the answer is a web page")},
	believed(ignoresBody),

	{WhyEchoedError, mayEchoError, errErrorBody},
	{WhyErrorBody, showsErrorBody, errErrorBody},
	{WhyTroubleText, showsTrouble, errors.New("the text of the answer reports trouble")},
	{WhyEmptyFromProxy, showsEmptyFromProxy, errors.New("the answer is an empty 200 that seems to be Caddy's own")},
}

// doubtsOfError follow the meanings Fail, Defer and Reject.
var doubtsOfError = []doubt{
	believed(isNamed), // no gateway writes Delivery-Action
	believed(wasNotSent),
	{WhyAmbiguous503, isAmbiguous503, errors.New("the proxy sends this 503 also if the service dies during the request")},
	believed(repeatsNothing),

	{WhyLate, isSlowWithSearch, errLate},                      // a search makes doubt cheap, so it has no exceptions
	{WhyStock500, withoutOwnHandler(isStock500), errStock500}, // a list speaks for the handler, and this is not its answer
	believed(meansWhatIsListed),
	believed(wasNotPassedOn),

	{WhyStock500, isStock500, errStock500},
	{WhyFormRedirect, mayBeFormsSuccess, errFormRedirect},
	{WhyLate, isLate, errLate},
}

// The problems of several rows.
var (
	errContradiction = errors.New("the answer contradicts itself in Delivery-Action: send one value, in a header")
	errStock500      = errors.New("the web server sends this 500 also if the service dies during the request")
	errFormRedirect  = errors.New("the answer is a redirect, which a form also sends after it has saved")
	errLate          = errors.New("the error came late, as from a time limit that lets the work go on")
	errErrorBody     = errors.New("the body of the answer reports an error")
)

func believed(applies func(*evidence) bool) doubt { return doubt{applies: applies} }

// judge sets Outcome, Why, Err and RetryAfter by what has been seen so far. It is called again when more is known.
func (e *evidence) judge() {
	stated := firstMeaning(e)
	e.state(verdict{outcome: stated.outcome(e), why: stated.why})
	e.Err = joinProblems(stated.problem, e.failure)

	if doubted := firstDoubt(e); doubted != nil {
		e.Outcome = Unknown
		e.Why = doubted.why
		e.Err = joinProblems(doubted.problem, e.Err)
	}

	e.IsLateDeferral = e.Why == WhyLate && e.stated == Defer
	e.RetryAfter = 0
	if e.Outcome == Defer || e.IsLateDeferral {
		e.RetryAfter = e.delay
	}
}

// state applies a meaning, and no doubt. That is enough for a success that shows nothing but its status.
func (e *evidence) state(v verdict) {
	e.stated = v.outcome
	e.Outcome = v.outcome
	e.Why = v.why
}

func firstMeaning(e *evidence) *meaning {
	i := 0
	for !meanings[i].applies(e) { // the last row always applies
		i++
	}
	return &meanings[i]
}

// firstDoubt returns nil if the stated outcome stands.
func firstDoubt(e *evidence) *doubt {
	var doubts []doubt
	switch e.stated {
	case Done, Accepted:
		doubts = doubtsOfSuccess
	case Fail, Defer, Reject:
		doubts = doubtsOfError
	}

	for i := range doubts {
		row := &doubts[i]
		if !row.applies(e) {
			continue
		}
		if row.problem == nil {
			return nil
		}
		return row
	}
	return nil
}
