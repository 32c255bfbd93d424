package forward

import (
	"net/http"
	"slices"
	"strings"
	"time"

	"rabbitonce/forward/internal/readable"
	"rabbitonce/forward/proxies"
)

// An answer is judged once, and other packages read the Result. answer_meaning.go has the rules for its status and headers,
// and this file those for its body. An answer that breaks off is Unknown, and a success counts only when the exchange has
// ended: see answer_rest.go and request_upload.go.
//
// proxy/pipeline/outage/requests.go says what follows for the message and its queue.

// Origin says who wrote an answer that is no success.
type Origin uint8

const (
	// FromService means that nothing points to a proxy.
	FromService Origin = iota
	// FromProxy is an error page that a proxy has built in.
	FromProxy
	// FromProxyAmbiguous is a proxy's page for 503 that leaves open whether the service got the request.
	FromProxyAmbiguous
)

// originOf goes by the page alone. The headers that give a proxy away in the answer to a probe, such as an empty body
// without Via, can also be those of a handler's terse answer.
func originOf(status int, page []byte) Origin {
	switch {
	case proxies.IsAmbiguous503(status, page):
		return FromProxyAmbiguous
	case proxies.IsStockPage(page):
		return FromProxy
	}
	return FromService
}

// Succeeded reports whether the service has done the work, or has accepted it as a job.
func (r Result) Succeeded() bool { return r.Outcome == Done || r.Outcome == Accepted }

// IsUnlisted2xx reports whether the answer is a complete 2xx whose status FORWARD_STATUS_DONE lacks.
func (r Result) IsUnlisted2xx() bool { return is2xx(r.Status) && r.Outcome == Unknown && r.Err == nil }

// classifyAnswer returns the result of a complete answer, over HTTP or FastCGI.
func (p *post) classifyAnswer(status int, header http.Header, body []byte) Result {
	result := Result{Status: status}
	result.Outcome, result.RetryAfter = p.client.outcomes.classify(status, header, time.Now())
	result.Requested = requestedOutcome(header)

	if is3xx(status) {
		p.location = header.Get("Location")
		result.Location = p.client.redactLocation(p.location)
	}
	if is3xx(status) && p.request.Diagnose {
		result.FullLocation = p.client.Redact(searchedLocation(header))
	}

	// These headers show whether a proxy answered. An ordinary success does without them.
	if result.Outcome != Done || p.needsHeader(status) {
		result.ContentType = header.Get("Content-Type")
		result.Server = strings.Join(slices.Concat(header["Server"], header["Via"]), " ")
		p.client.answered.Store(true)
	}

	if parseAction(header).contradictory {
		result.Err = errContradiction
		result.Excerpt = p.excerpt(body)
		return result
	}

	return p.applyBodyRules(result, header, body)
}

// applyBodyRules corrects the result of a complete answer by its body, and adds the excerpt. FORWARD_FAIL_TEXT makes
// the outcome Fail. A missing FORWARD_DONE_TEXT makes it Unknown.
// header is nil for a simple answer, which has no header that affects the outcome.
func (p *post) applyBodyRules(result Result, header http.Header, body []byte) Result {
	p.gotTLSRefusal = isTLSRefusal(result.Status, body)

	if found := p.findFailText(result.Status, header, body); found != nil {
		p.applyFailText(&result, found)
		return result
	}

	if result.Outcome == Done && p.client.lacksDoneText(result.Status, header, body) {
		result.override(Unknown, ErrNoDoneText)
	}

	// Nothing shows the answer of an ordinary success, so it is not worth a search for secrets.
	isOrdinary := !p.request.Diagnose && p.request.Batch == 0 && p.request.ReportURL == ""
	if isOrdinary && result.Outcome == Done && is2xx(result.Status) {
		result.Excerpt = append([]byte(nil), body[:min(len(body), maxExcerpt)]...)
		return result
	}

	if result.Outcome == Done || result.Status < http.StatusMultipleChoices {
		result.Excerpt = p.excerpt(body)
		if !result.Succeeded() || p.request.Diagnose {
			page := readable.Decode(header, body, maxAnswerBody)
			result.PageText = p.pageText(page)

			if p.request.Batch == 0 {
				result.Excerpt = p.excerpt(p.withShortStrings(page)) // secrets cannot be found in a compressed body
			}
		}
		return result
	}

	page := readable.Decode(header, body, p.request.answerLimit())
	result.Origin = originOf(result.Status, page)
	result.Excerpt = p.errorExcerpt(page, result.Origin)
	if result.Origin == FromService {
		result.PageText = p.pageText(page)
	}
	return result
}

// override replaces the outcome that the status gave, and drops any delay that came with it.
func (r *Result) override(outcome Outcome, reason error) {
	r.Outcome = outcome
	r.RetryAfter = 0
	r.Err = reason
}
