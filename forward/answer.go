package forward

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"math"
	"net/http"
	"slices"
	"strings"
	"time"

	"rabbitonce/forward/internal/suspicious"
)

const (
	maxAnswerBody = 64 << 10 // the rest is not read, and the connection is closed
	maxExcerpt    = 1 << 10  // kept for the dead letter
)

// readAnswer reads and classifies the answer. reusable reports that the connection can carry another request.
func (p *post) readAnswer(ctx context.Context, conn *conn) (result Result, reusable bool) {
	conn.readLimit = maxAnswerHeader
	_, _ = conn.reader.Peek(1) // waits for data; after an error readFinalHeader fails
	buffered, _ := conn.reader.Peek(conn.reader.Buffered())
	if status, body, ok := parseSimpleAnswer(buffered); ok && !p.needsHeader(status) {
		result = p.judge(Result{Outcome: Done, Status: status}, nil, body)
		p.review(&result, &suspicious.Answer{RawHeader: buffered[:len(buffered)-len(body)], Body: body})
		_, _ = conn.reader.Discard(len(buffered))
		return result, !conn.hasUnread()
	}

	response, err := readFinalHeader(conn, len(p.client.failText) > 0)
	if err != nil {
		return Result{Outcome: Unknown, Err: p.wrapError(ctx, "after the request began to be sent", redactQuotes(err))}, false
	}
	status := response.StatusCode
	if status < lowestStatus {
		err := fmt.Errorf("post to %s: status %d is not a final answer", p.client.target, status)
		return Result{Outcome: Unknown, Status: status, Err: err}, false
	}
	conn.readLimit = math.MaxInt
	body, complete, err := p.readBody(response)
	if err != nil {
		err = p.wrapError(ctx, "while the answer was read", redactQuotes(err))
		return Result{Outcome: Unknown, Status: status, Excerpt: p.excerpt(body), Err: err}, false
	}

	result = p.conclude(status, response.Header, body)
	result.checkTrailer(response.Trailer)
	p.review(&result, &suspicious.Answer{Header: response.Header, Body: body})

	return result, complete && !response.Close && !conn.hasUnread()
}

// needsHeader reports whether the result must describe the answer's headers. It need not for an ordinary success.
func (p *post) needsHeader(status int) bool {
	ordinary := status/100 == 2 && p.client.outcomes.outcome(status) == Done && p.request.Batch == 0

	return !ordinary || p.request.Diagnose || !p.client.answered.Load()
}

// conclude returns the result of a complete answer, in any protocol.
func (p *post) conclude(status int, header http.Header, body []byte) Result {
	result := Result{Status: status}
	result.Outcome, result.RetryAfter = p.client.outcomes.classify(status, header, time.Now())
	if p.request.Batch > 0 {
		result.Requested = requestedOutcome(header)
	}
	if status/100 == 3 {
		result.Location = p.client.redactLocation(header.Get("Location"))
	}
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

	return p.judge(result, header, body)
}

// judge applies FORWARD_FAIL_TEXT to the result of a complete answer, and adds the excerpt. An accepted job never fails this
// way, because it may be running. Nor does a batch: its list may quote an error, and any other text makes the list invalid.
func (p *post) judge(result Result, header http.Header, body []byte) Result {
	at := p.client.findFailText(result.Status, body)
	if at >= 0 && result.Outcome != Accepted && p.request.Batch == 0 && requestedOutcome(header) == Unknown {
		result.Outcome, result.RetryAfter, result.Err = Fail, 0, ErrFailText
		if at > maxExcerpt/2 { // the dead letter should show the error, not the page before it
			body = body[at:]
		}
	}
	if result.Outcome == Done {
		p.client.notices.checkDaprStatus(header, body)
	}
	if p.client.outcomes.isAmbiguous503(result.Status, header, body) {
		result.Outcome, result.RetryAfter, result.Err = Unknown, 0, ErrAmbiguous503
	}
	result.Excerpt = p.excerpt(body)
	return result
}

// findFailText returns the position of FORWARD_FAIL_TEXT in the body of a 2xx answer, or -1.
func (c *Client) findFailText(status int, body []byte) int {
	if len(c.failText) == 0 || status/100 != 2 {
		return -1
	}
	return bytes.Index(body, c.failText)
}

func (p *post) excerpt(body []byte) []byte {
	body = redactReportURL(body, p.request.ReportURL) // first, because the cut could split the secret
	if !p.request.Diagnose && p.request.Batch == 0 {
		body = body[:min(len(body), maxExcerpt)]
	}
	return append([]byte(nil), body...)
}

// readBody reads up to the request's limit into the post's buffer. complete reports that the body ended.
func (p *post) readBody(response *http.Response) (body []byte, complete bool, err error) {
	if response.ContentLength == 0 {
		return nil, true, nil
	}
	limit := p.request.answerLimit()
	for body = p.scratch[:0]; len(body) < limit && err == nil; {
		var n int
		body = slices.Grow(body, 4<<10)
		n, err = response.Body.Read(body[len(body):min(cap(body), limit)])
		body = body[:len(body)+n]
	}
	p.scratch = body
	if err == io.EOF {
		return body, true, nil
	}
	return body, false, err
}

// parseSimpleAnswer is the allocation-free path for the most common answer: exactly one complete, final HTTP/1.1 answer with a
// known length and no header that affects the outcome or the connection. ok is false for anything else, which net/http then parses.
func parseSimpleAnswer(text []byte) (status int, body []byte, ok bool) {
	line, rest, ok := cutLine(text)
	line, isHTTP := bytes.CutPrefix(line, []byte("HTTP/1.1 "))
	if !ok || !isHTTP || len(line) < 4 || line[3] != ' ' {
		return 0, nil, false
	}
	status, ok = parseNumber(line[:3])
	if !ok || status < http.StatusOK || status == http.StatusNotModified {
		return 0, nil, false
	}
	length := -1
	for {
		if line, rest, ok = cutLine(rest); !ok {
			return 0, nil, false
		}
		if len(line) == 0 && status == http.StatusNoContent {
			return status, nil, len(rest) == 0 && length <= 0
		}
		if len(line) == 0 {
			return status, rest, len(rest) == length
		}
		name, value, found := bytes.Cut(line, []byte(": "))
		if !found || !isPlainName(string(name)) {
			return 0, nil, false
		}
		switch {
		case equalFold(name, "Content-Length"):
			if length >= 0 {
				return 0, nil, false
			}
			if length, ok = parseNumber(value); !ok {
				return 0, nil, false
			}
		case equalFold(name, "Connection") && !equalFold(value, "keep-alive"),
			equalFold(name, "Transfer-Encoding"), equalFold(name, actionHeader), equalFold(name, "Retry-After"):
			return 0, nil, false
		}
	}
}

// cutLine cuts off the first line, which must be printable ASCII and end in CRLF.
func cutLine(text []byte) (line, rest []byte, ok bool) {
	end := bytes.IndexByte(text, '\n')
	if end < 1 || text[end-1] != '\r' {
		return nil, nil, false
	}
	line = text[:end-1]
	for _, c := range line {
		if c < ' ' || c > '~' {
			return nil, nil, false
		}
	}
	return line, text[end+1:], true
}

func equalFold(text []byte, name string) bool {
	return len(text) == len(name) && bytes.EqualFold(text, []byte(name))
}

// parseNumber parses one to five digits.
func parseNumber(text []byte) (n int, ok bool) {
	for _, c := range text {
		if c < '0' || c > '9' {
			return 0, false
		}
		n = 10*n + int(c-'0')
	}
	return n, len(text) > 0 && len(text) <= 5
}
