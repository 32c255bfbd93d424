package forward

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"math"
	"net/http"
	"os"
	"time"
)

const (
	maxAnswerHeader = 64 << 10 // status lines and headers
	maxAnswerBody   = 64 << 10 // the rest is not read, and the connection is closed
	maxExcerpt      = 1 << 10  // kept for the dead letter
	maxInterim      = 5        // 1xx answers before the final one
)

// postRequest tells the parser of net/http which method an answer belongs to.
var postRequest = &http.Request{Method: http.MethodPost}

// readAnswer reads and classifies the answer. reusable reports that the connection can carry another request.
func (p *post) readAnswer(ctx context.Context, conn *conn) (result Result, reusable bool) {
	conn.readLimit = maxAnswerHeader
	_, _ = conn.reader.Peek(1) // waits for data; after an error readFinalHeader fails
	buffered, _ := conn.reader.Peek(conn.reader.Buffered())
	if status, body, ok := parseSimpleAnswer(buffered); ok {
		excerpt := append([]byte(nil), body[:min(len(body), maxExcerpt)]...)
		_, _ = conn.reader.Discard(len(buffered))
		return Result{Outcome: p.client.outcomes.outcome(status), Status: status, Excerpt: excerpt}, !conn.hasUnread()
	}

	response, err := readFinalHeader(conn)
	if err != nil {
		return Result{Outcome: Unknown, Err: p.wrapError(ctx, "after the request began to be sent", redactQuotes(err))}, false
	}
	status := response.StatusCode
	if status < lowestStatus {
		err := fmt.Errorf("post to %s: status %d is not a final answer", p.client.target, status)
		return Result{Outcome: Unknown, Status: status, Err: err}, false
	}
	outcome, delay := p.client.outcomes.classify(status, response.Header, time.Now())
	conn.readLimit = math.MaxInt
	excerpt, complete, err := p.readBody(response)
	if err != nil {
		err = p.wrapError(ctx, "while the answer was read", redactQuotes(err))
		return Result{Outcome: Unknown, Status: status, Excerpt: excerpt, Err: err}, false
	}
	return Result{Outcome: outcome, Status: status, RetryAfter: delay, Excerpt: excerpt}, complete && !response.Close && !conn.hasUnread()
}

// readFinalHeader skips interim answers. The caller must not close the body, because closing reads it to the end.
func readFinalHeader(conn *conn) (*http.Response, error) {
	for range maxInterim + 1 {
		response, err := http.ReadResponse(conn.reader, postRequest)
		switch {
		case err != nil && conn.timedOut:
			return nil, os.ErrDeadlineExceeded
		case err != nil:
			return nil, err
		case response.StatusCode >= lowestStatus, response.StatusCode == http.StatusSwitchingProtocols: // no HTTP follows a 101
			return response, nil
		}
	}
	return nil, fmt.Errorf("more than %d interim answers (1xx)", maxInterim)
}

// readBody reads up to maxAnswerBody and returns the start. complete reports that the body ended.
func (p *post) readBody(response *http.Response) (excerpt []byte, complete bool, err error) {
	if response.ContentLength == 0 {
		return nil, true, nil
	}
	if p.scratch == nil {
		p.scratch = make([]byte, 4<<10)
	}
	for left := maxAnswerBody; left > 0 && err == nil; {
		var n int
		n, err = response.Body.Read(p.scratch[:min(len(p.scratch), left)])
		left -= n
		excerpt = append(excerpt, p.scratch[:min(n, maxExcerpt-len(excerpt))]...)
	}
	if err == io.EOF {
		return excerpt, true, nil
	}
	return excerpt, false, err
}

// parseSimpleAnswer is the allocation-free path for the most common answer: exactly one complete, final HTTP/1.1 answer with a
// Content-Length and no header that affects the outcome or the connection. ok is false for anything else, which net/http then parses.
func parseSimpleAnswer(text []byte) (status int, body []byte, ok bool) {
	line, rest, ok := cutLine(text)
	line, isHTTP := bytes.CutPrefix(line, []byte("HTTP/1.1 "))
	if !ok || !isHTTP || len(line) < 4 || line[3] != ' ' {
		return 0, nil, false
	}
	status, ok = parseNumber(line[:3])
	if !ok || status < http.StatusOK || status == http.StatusNoContent || status == http.StatusNotModified {
		return 0, nil, false
	}
	length := -1
	for {
		if line, rest, ok = cutLine(rest); !ok {
			return 0, nil, false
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
