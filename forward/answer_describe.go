package forward

import (
	"net/http"
	"slices"
	"strings"

	"rabbitonce/forward/internal/falsesuccess"
	"rabbitonce/forward/internal/readable"
	"rabbitonce/forward/proxies"
)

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

// describeAnswer adds to the result what an operator needs of a complete answer, which has been judged.
func (p *post) describeAnswer(header http.Header, body []byte) {
	seen := &p.seen
	p.gotTLSRefusal = isTLSRefusal(seen.Status, body)

	if is3xx(seen.Status) {
		p.location = header.Get("Location")
		seen.Location = p.client.redactLocation(p.location)
	}
	if is3xx(seen.Status) && p.request.Diagnose {
		seen.FullLocation = p.client.Redact(searchedLocation(header))
	}

	// These headers show whether a proxy answered. An ordinary success does without them.
	if seen.Outcome != Done || p.needsHeader(seen.Status) {
		seen.ContentType = header.Get("Content-Type")
		seen.Server = strings.Join(slices.Concat(header["Server"], header["Via"]), " ")
		p.client.answered.Store(true)
	}

	p.describeBody(header, body)
	p.withholdSourceCode(header, body)
}

// describeIncomplete is like describeAnswer for an answer that broke off.
func (p *post) describeIncomplete(header http.Header, body []byte) {
	p.gotTLSRefusal = isTLSRefusal(p.seen.Status, body)

	p.seen.Origin = originOf(p.seen.Status, body)
	p.seen.Excerpt = p.excerpt(body)
	p.withholdSourceCode(header, body)
}

// describeBody sets Excerpt, PageText and Origin. header is nil for a simple answer.
func (p *post) describeBody(header http.Header, body []byte) {
	seen := &p.seen
	isOrdinary := !p.request.Diagnose && p.request.Batch == 0 && p.request.ReportURL == ""
	isError := seen.Status >= http.StatusMultipleChoices && seen.Outcome != Done && !seen.Why.IsFalseSuccess()

	switch {
	case isOrdinary && seen.Outcome == Done && is2xx(seen.Status): // nothing shows it, so it is not worth a search for secrets
		seen.Excerpt = append([]byte(nil), body[:min(len(body), maxExcerpt)]...)
	case seen.Why == WhyContradiction:
		seen.Excerpt = p.excerpt(body)
	case seen.failText != nil:
		seen.Excerpt = p.failTextExcerpt(seen.failText)
	case p.lateFatal != nil && seen.Why.IsFalseSuccess(): // the start would hide the error
		seen.Excerpt = p.excerpt(p.lateFatal)
	case isError:
		p.describeError(readable.Decode(header, body, p.request.answerLimit()))
	case seen.statesSuccess() && !p.request.Diagnose:
		seen.Excerpt = p.excerpt(body)
	default:
		page := readable.Decode(header, body, maxAnswerBody)
		seen.PageText = p.pageText(page)

		if p.request.Batch == 0 {
			body = p.withShortStrings(page) // secrets cannot be found in a compressed body
		}
		seen.Excerpt = p.excerpt(body)
	}
}

func (p *post) describeError(page []byte) {
	seen := &p.seen

	seen.Origin = originOf(seen.Status, page)
	seen.Excerpt = p.errorExcerpt(page, seen.Origin)
	if seen.Origin == FromService {
		seen.PageText = p.pageText(page)
	}
}

// unpacked returns the start of a body without its Content-Encoding.
func unpacked(header http.Header, body []byte) []byte {
	if header.Get("Content-Encoding") == "" {
		return body
	}
	return readable.Decode(header, body, maxAnswerBody)
}

// sourceCodeNote stands in for the source code in an answer.
const sourceCodeNote = "(PHP source code, left out because it may hold passwords)"

// withholdSourceCode takes PHP's source code out of a result that an operator may get to see. header may be nil.
func (p *post) withholdSourceCode(header http.Header, body []byte) {
	isUnseen := p.seen.Outcome == Done && p.request.Batch == 0
	if isUnseen || falsesuccess.StartsLikeJSON(body) { // spares a batch's list the decoding
		return
	}

	text, hadSource := withoutSourceCode(readable.Decode(header, body, maxAnswerBody))
	if hadSource {
		p.seen.Excerpt = p.excerpt(text)
		p.seen.PageText = p.pageText(text)
	}
}

// withoutSourceCode returns a body up to any PHP source code, and reports whether there was some.
func withoutSourceCode(body []byte) (text []byte, hadSource bool) {
	before, found := falsesuccess.BeforeSourceCode(body)
	if !found {
		return body, false
	}
	return slices.Concat(before, []byte(sourceCodeNote)), true
}
