package forward

import (
	"bytes"
	"io"
	"net/http"
	"time"

	"rabbitonce/forward/internal/falsesuccess"
	"rabbitonce/forward/internal/fastcgi"
)

// The start of an answer decides its outcome. But hanging up after it aborts a handler that is still printing, and has
// yet to save. So the rest of a success is read too, and discarded. Other outcomes hang up.
//
// The cost is a flagged repeat if a handler commits, streams and then throws. Letting that success stand would lose the
// work of a handler that throws before its commit, which looks the same.

// maxLinger is how long a decided success waits for its rest. A reply waits for its body until FORWARD_TIMEOUT.
const maxLinger = 2 * time.Second

// maxFatalReport is how much is kept of a late fatal error. That is more than an excerpt, so that the cut splits no
// secret in one.
const maxFatalReport = 8 * maxExcerpt

// finishSuccess reads a success to its end, and keeps its body if the request asks for that. start is what has been
// read. An error means that the answer broke off, and that the work may be unfinished.
func (p *post) finishSuccess(conn *conn, response *http.Response, body *bodyReader, start []byte) error {
	seen := &p.seen
	isLong := !body.ended()

	read := start
	if p.request.KeepAnswer && seen.stated == Done {
		p.kept, read = p.keepHTTPAnswer(response, body, start)
	}
	if !isLong {
		return nil
	}

	isDecided := p.handlerHasDecided(response, start, seen.stated)
	if isDecided {
		linger := time.AfterFunc(maxLinger, conn.interruptReads)
		defer func() {
			if hasFired := !linger.Stop(); hasFired { // the interruption could hit the next request
				response.Close = true
			}
		}()
	}

	fatal := fastcgi.NewFatalFinder(maxFatalReport) // PHP prints its errors last
	var jsonError falsesuccess.JSONErrorFinder      // GraphQL puts its errors behind the data
	whole := io.TeeReader(io.MultiReader(bytes.NewReader(read), body), io.MultiWriter(fatal, &jsonError))

	seen.failText = p.scanForFailText(response.StatusCode, response.Header, whole)
	_, err := io.Copy(io.Discard, whole)
	if err != nil && !isDecided {
		return err
	}

	if falsesuccess.StartsLikeJSON(start) { // which may quote a report of PHP
		p.lateJSONError = jsonError.Found()
	} else {
		p.lateFatal = fatal.Report()
	}

	restsOnDoneText := response.ContentLength < 0 && is2xx(response.StatusCode) && seen.stated == Done && seen.failText == nil
	seen.stoppedAtDoneText = err != nil && restsOnDoneText
	return nil
}

// handlerHasDecided reports whether the start of a success shows the handler's decision, so that the success stands even
// if its rest never comes. A streamed 2xx does not: a server sends that status with the handler's first output.
func (p *post) handlerHasDecided(response *http.Response, start []byte, outcome Outcome) bool {
	isComposed := response.ContentLength >= 0 // the handler knew the whole answer
	isChosen := outcome == Accepted || !is2xx(response.StatusCode)
	return isComposed || isChosen || p.client.hasDoneText(response.Header, start)
}

// bodyReader reads an answer's body, and remembers how it ended. A connection reports a reset only once, and then looks
// as if it had been closed in good order.
type bodyReader struct {
	in  io.Reader
	err error // returned by every further Read
}

func (b *bodyReader) Read(p []byte) (n int, err error) {
	if b.err == nil {
		n, b.err = b.in.Read(p)
	}
	return n, b.err
}

// ended reports whether the whole body has been read.
func (b *bodyReader) ended() bool { return b.err == io.EOF } //nolint:errorlint // a wrapped EOF is a body that broke off
