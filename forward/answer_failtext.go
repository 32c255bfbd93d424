package forward

import (
	"bytes"
	"io"
	"net/http"

	"rabbitonce/forward/internal/readable"
	"rabbitonce/forward/proxies"
)

// FORWARD_FAIL_TEXT is sought in all that is read of a success, and in the first MiB of the answer to a lookup or search.
// The body may be in the character set that its Content-Type names. If the text has at least one ASCII character, it is
// also found in a Latin-1 body that is not labelled so.
//
// Of gzip and deflate, the first 32 MiB are unpacked. Brotli and Zstandard are not, and no request asks for compression.

// seeksFailText reports whether FORWARD_FAIL_TEXT is set, and counts in an answer with this status.
func (c *Client) seeksFailText(status int) bool { return len(c.failText) > 0 && is2xx(status) }

// hasFailText reports whether the answer to a lookup, search or health check is a 2xx with FORWARD_FAIL_TEXT.
func (c *Client) hasFailText(answer proxies.Answer) bool {
	return c.seeksFailText(answer.Status) && new(readable.Finder).FindIn(answer.Header, answer.Body, c.failText) != nil
}

// failTextApplies reports whether FORWARD_FAIL_TEXT may turn the answer to a message into a failure. A 2xx has three
// exceptions:
//   - An accepted job may be running.
//   - The list that answers a batch may quote an error, and any other text makes that list invalid anyway.
//   - Delivery-Action takes precedence.
func (p *post) failTextApplies(status int, header http.Header) bool {
	if !p.client.seeksFailText(status) {
		return false
	}
	return p.client.outcomes.outcome(status) != Accepted && p.request.Batch == 0 && requestedOutcome(header) == Unknown
}

// findFailText searches the start of an answer, which is in memory. It returns the decoded text to quote, or nil.
func (p *post) findFailText(status int, header http.Header, start []byte) []byte {
	if len(start) == 0 || !p.failTextApplies(status, header) {
		return nil
	}

	found := p.finder.FindIn(header, start, p.client.failText)
	if found == nil {
		return nil
	}

	// The words before the text may belong to the error.
	if page := readable.Decode(header, start, maxAnswerBody); bytes.Contains(page, p.client.failText) {
		return page
	}
	return found
}

// scanForFailText is like findFailText for a whole body, as it arrives. PHP prints its errors last.
func (p *post) scanForFailText(status int, header http.Header, body io.Reader) []byte {
	if !p.failTextApplies(status, header) {
		return nil
	}
	return p.finder.Find(header, body, p.client.failText)
}
