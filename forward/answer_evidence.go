package forward

import (
	"net/http"
	"time"

	"rabbitonce/forward/internal/falsesuccess"
)

// evidence is what has been seen of one request. The steps of Post add to it, and only judge draws conclusions.
type evidence struct {
	Result
	config  *Config
	request *Request

	step    step
	failure error // why the request has stopped at that step

	listing       listing
	action        action
	hasRetryAfter bool
	delay         time.Duration // in Retry-After
	failText      []byte        // the text to quote, if the answer has FORWARD_FAIL_TEXT
	lacksDoneText bool
	phpProblem    error // see fastcgi.Answer.Problem

	// The end of a success.
	stoppedAtDoneText bool // it had not ended when reading stopped
	trailerDiffers    bool // a trailer never names the outcome, because proxies drop trailers
	isInspected       bool // signs is set
	signs             falsesuccess.Signs

	// The health check after the answer.
	loginEnded    bool
	sessionFailed bool

	stated Outcome // what judge has found before the doubts
}

// step is how far a request has come. The zero value assumes the least.
type step uint8

const (
	awaitingAnswer step = iota
	building
	connecting  // no byte was sent, or the port has proved to be no service's
	readingRest // of a long success
	uploading   // the rest of the body, after an early success
	answered
)

// statesSuccess reports whether the answer says that the work is done or has begun, and so must be read to its end.
func (e *evidence) statesSuccess() bool {
	return e.Outcome == Done || e.Outcome == Accepted || e.Why == WhyNotOffered
}

// noteStop replaces the evidence: the request has ended at a step, without a complete answer. status may be 0.
func (p *post) noteStop(step step, status int, failure error) {
	p.seen = evidence{config: &p.client.config, request: p.request, step: step, failure: failure}
	p.seen.Status = status
	p.seen.judge()
}

// noteStatus replaces the evidence by an answer with this status. It does not judge.
func (p *post) noteStatus(status int) {
	p.seen = evidence{config: &p.client.config, request: p.request, step: answered}
	p.seen.Status = status
}

// noteAnswer replaces the evidence by the status, the headers and the start of an answer.
func (p *post) noteAnswer(status int, header http.Header, start []byte) {
	p.noteStatus(status)
	seen := &p.seen

	seen.listing = seen.config.listingOf(status)
	seen.action = parseAction(header)
	seen.Requested = seen.action.outcome
	seen.hasRetryAfter = header.Get("Retry-After") != ""
	if seen.hasRetryAfter {
		seen.delay = ParseRetryAfter(header, time.Now())
	}

	seen.failText = p.findFailText(status, header, start)
	seen.lacksDoneText = seen.Requested != Done && p.client.lacksDoneText(status, header, start)
	seen.judge()
}

// noteEnd adds what a success shows once it has been read to its end. The answer's Body is its start.
func (p *post) noteEnd(answer *falsesuccess.Answer, trailer http.Header) {
	seen := &p.seen
	seen.trailerDiffers = trailer.Get(actionHeader) != "" && requestedOutcome(trailer) != seen.stated

	if seen.stated == Done && p.request.Batch == 0 {
		answer.Status = seen.Status
		answer.LateError = p.lateJSONError
		answer.Body = unpacked(answer.Header, answer.Body)
		answer.IsCut = len(answer.Body) >= maxAnswerBody

		seen.isInspected = true
		seen.signs = answer.Signs()
	}
	seen.judge()
}
