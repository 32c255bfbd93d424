package forward

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"math"
	"net/http"
	"strings"

	"rabbitonce/forward/internal/fastcgi"
	"rabbitonce/forward/internal/suspicious"
)

// maxFastCGISettings is what the settings may use of the 64 KiB that FastCGI has for path and headers. A message needs less than the rest.
const maxFastCGISettings = 32 << 10

// fastCGI is the protocol of a fastcgi:// or fastcgi+unix: URL.
type fastCGI struct{ script fastcgi.Script }

func (f fastCGI) encode(p *post, uri string) (dropped int, err error) {
	r, headers, w := p.request, p.client.headers.Load(), headerWriter{p.head[:0]}
	dropped = p.client.writeHeaders(&w, headers, r, p.deadline)
	request := fastcgi.Request{Script: f.script, Method: http.MethodPost, URI: uri, Host: headers.encodedHost, ContentLength: len(r.Body)}
	for line := range strings.Lines(string(w.text)) {
		name, value, _ := strings.Cut(strings.TrimSuffix(line, "\r\n"), ": ")
		request.Header = append(request.Header, fastcgi.Field{Name: name, Value: value})
	}
	if p.head, err = request.AppendHead(w.text[:0]); err != nil {
		return 0, fmt.Errorf("cannot build the request for this message: %w", err)
	}
	if len(p.largeBody) == 0 {
		p.head = fastcgi.AppendBody(p.head, r.Body)
	}
	return dropped, nil
}

func (fastCGI) writeBody(conn *conn, body []byte) error { return fastcgi.WriteBody(conn.socket, body) }

func (fastCGI) readAnswer(ctx context.Context, p *post, conn *conn) (result Result, reusable bool) {
	conn.readLimit = math.MaxInt
	answer, err := fastcgi.ReadAnswer(conn.reader, p.request.answerLimit())
	if err != nil {
		err = p.wrapError(ctx, "after the request began to be sent", err)
		result = Result{Outcome: Unknown, Status: answer.Status, Excerpt: p.excerpt(answer.Body), Err: err}
	} else {
		result = p.conclude(answer.Status, answer.Header, answer.Body)
		result.overrule(&answer)
		p.review(&result, &suspicious.Answer{
			Header: answer.Header,
			Body:   answer.Body,
			Stderr: answer.Stderr,
			Fatal:  answer.Fatal != nil,
		})
	}
	hasList := p.request.Batch > 0 && result.Outcome != Unknown && isJSONList(answer.Body) // the caller has yet to read it
	if result.Outcome != Done && result.Outcome != Accepted && !hasList {
		result.Excerpt = p.addPHPErrors(result.Excerpt, &answer)
	} else {
		p.logStderr(answer.Stderr)
	}
	return result, false
}

func isJSONList(body []byte) bool {
	return bytes.HasPrefix(bytes.TrimSpace(body), []byte("[")) && json.Valid(body)
}

// overrule corrects the result of a complete answer whose status was not chosen by the script. Warnings change nothing.
func (r *Result) overrule(answer *fastcgi.Answer) {
	switch problem := answer.Problem(); {
	case requestedOutcome(answer.Header) != Unknown:
	case problem == fastcgi.ErrScript:
		r.Outcome, r.Err = Fail, problem
	case problem == fastcgi.ErrFatal && answer.Status/100 == 2:
		r.Outcome, r.RetryAfter, r.Err = Unknown, 0, problem
	}
}

// addPHPErrors returns the fatal error alone, or else the excerpt followed by stderr. Each of those two gets at least half of the room.
func (p *post) addPHPErrors(excerpt []byte, answer *fastcgi.Answer) []byte {
	redacted := func(text []byte) []byte { return p.excerpt([]byte(p.client.Redact(string(bytes.TrimSpace(text))))) }
	if answer.Fatal != nil {
		return redacted(answer.Fatal)
	}
	stderr := redacted(answer.Stderr)
	if len(stderr) == 0 {
		return excerpt
	}
	excerpt = bytes.TrimSpace(excerpt[:min(len(excerpt), max(maxExcerpt/2, maxExcerpt-len(stderr)-1))])
	return p.excerpt(bytes.TrimSpace(append(append(excerpt, '\n'), stderr...)))
}

// checkFastCGIHeaders refuses FORWARD_HEADERS that a FastCGI target cannot carry.
func checkFastCGIHeaders(t *target, custom []customHeader) error {
	if t.php == nil {
		return nil
	}
	largest := fastcgi.Request{Script: t.php.script, URI: t.url.RequestURI(), Header: []fastcgi.Field{{Name: "Authorization", Value: t.auth}}}
	for _, h := range custom {
		if !isPlainName(h.name) { // PHP would take Idempotency_Key for Idempotency-Key
			return fmt.Errorf("FORWARD_HEADERS sets %s: with FastCGI, write names with letters, digits and hyphens only", h.name)
		}
		value := h.value.String()
		if len(h.value.placeholders()) > 0 {
			value = strings.Repeat("x", maxCustomValue)
		}
		largest.Header = append(largest.Header, fastcgi.Field{Name: h.name, Value: value})
	}
	if size := largest.Size(); size > maxFastCGISettings {
		return fmt.Errorf("FORWARD_HEADERS and FORWARD_URL can have %d bytes together, and FastCGI has room for %d: shorten them", size, maxFastCGISettings)
	}
	return nil
}
