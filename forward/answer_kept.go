package forward

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"

	"rabbitonce/forward/internal/fastcgi"
)

// MaxKeptAnswer is the largest body that Request.KeepAnswer keeps.
const MaxKeptAnswer = 1 << 20

// ErrAnswerTooLarge is Answer.Err for a body of more than MaxKeptAnswer bytes.
var ErrAnswerTooLarge = fmt.Errorf("the answer's body has more than %d bytes", MaxKeptAnswer)

var errInvalidLength = errors.New("the answer's Content-Length is invalid")

// Answer is the service's answer to a request that is done.
type Answer struct {
	Status int
	Header http.Header
	Body   []byte // nil if Err is set
	Err    error  // why the body is not complete
}

// HasContent reports whether an answer with this status carries the result of the work. 204 has no body, and the body
// of a status outside 2xx describes an error, even if FORWARD_STATUS_DONE lists that status.
func HasContent(status int) bool { return is2xx(status) && status != http.StatusNoContent }

// AllowsContent reports whether any status that means done has content.
func (c *Config) AllowsContent() bool {
	for status := lowestStatus; is2xx(status); status++ {
		if HasContent(status) && c.OutcomeOf(status) == Done {
			return true
		}
	}
	return false
}

// keepHTTPAnswer reads the body after start, which has decided the outcome. It returns the whole answer, and all of the
// body that has been read. A caller waits for this answer, so even a decided success has until the deadline.
func (p *post) keepHTTPAnswer(response *http.Response, rest io.Reader, start []byte) (kept *Answer, read []byte) {
	kept = &Answer{Status: response.StatusCode, Header: response.Header}

	// readMalformedHeader treats a body of unknown length as empty.
	announced := response.Header.Get("Content-Length")
	if response.ContentLength == 0 && announced != "" && announced != "0" {
		kept.Err = errInvalidLength
		return kept, start
	}

	whole := io.MultiReader(bytes.NewReader(start), rest)
	read, err := io.ReadAll(io.LimitReader(whole, MaxKeptAnswer+1))
	if err != nil {
		kept.Err = p.client.redact(fmt.Errorf("the answer broke off: %w", redactQuotes(err)))
		return kept, read
	}

	kept.setBody(read)
	return kept, read
}

// readFastCGIAnswer returns the answer as far as it decides the outcome. With Request.KeepAnswer, it also returns the
// whole answer.
func (p *post) readFastCGIAnswer(in io.Reader, scan fastcgi.Scan) (answer fastcgi.Answer, kept *Answer, err error) {
	limit := p.request.answerLimit()
	if !p.request.KeepAnswer {
		answer, err = fastcgi.ScanAnswer(in, limit, scan)
		return answer, nil, err
	}

	answer, err = fastcgi.ScanAnswer(in, MaxKeptAnswer+1, scan)
	kept = &Answer{Status: answer.Status, Header: answer.Header}
	kept.setBody(answer.Body)

	answer.Body = answer.Body[:min(len(answer.Body), limit)]
	answer.Stderr = answer.Stderr[:min(len(answer.Stderr), limit)]
	answer.Fatal = answer.Fatal[:min(len(answer.Fatal), limit)]
	return answer, kept, err
}

func (a *Answer) setBody(body []byte) {
	if len(body) > MaxKeptAnswer {
		a.Err = ErrAnswerTooLarge
		return
	}
	a.Body = body
}
