package forward

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"net/http"
	"strings"

	"rabbitonce/forward/internal/ascii"
	"rabbitonce/forward/internal/falsesuccess"
	"rabbitonce/forward/internal/fastcgi"
)

// maxFastCGISettings is how much the settings may use of the 64 KiB that FastCGI has for path and headers.
// The remainder is enough for what any message adds.
const maxFastCGISettings = 32 << 10

// fastCGI is the protocol of a fastcgi:// or fastcgi+unix: URL.
type fastCGI struct{ script fastcgi.Script }

// encode sets p.head to the FastCGI records of the request, including a small body.
// dropped counts the headers that were too large to send.
func (f fastCGI) encode(p *post, uri string) (dropped int, err error) {
	// Write the same header lines as for HTTP, and convert them.
	lines := headerWriter{text: p.head[:0]}
	dropped = p.client.writeHeaders(&lines, p.headers, p.request, p.deadline)

	request := fastcgi.Request{
		Script:        f.script,
		Method:        p.client.config.Method,
		URI:           uri,
		Host:          p.headers.encodedHost,
		ContentLength: len(p.request.Body),
	}
	for line := range strings.Lines(string(lines.text)) {
		name, value, _ := strings.Cut(strings.TrimSuffix(line, "\r\n"), ": ")
		request.Header = append(request.Header, fastcgi.Field{Name: name, Value: value})
	}

	p.head, err = request.AppendHead(lines.text[:0]) // the lines were copied, so their buffer is free
	if err != nil {
		return 0, fmt.Errorf("cannot build the request for this message: %w", err)
	}

	if len(p.largeBody) == 0 { // a large body is sent separately
		p.head = fastcgi.AppendBody(p.head, p.request.Body)
	}
	return dropped, nil
}

func (fastCGI) writeBody(conn *conn, body []byte) error { return fastcgi.WriteBody(conn.socket, body) }

// readsAfterAnswer is false, because the end record also ends the script's input, even with fastcgi_finish_request.
func (fastCGI) readsAfterAnswer() bool { return false }

// readAnswer reads and judges the script's answer. PHP's errors go into the excerpt of a failure, and otherwise
// into the log. A FastCGI connection is never reusable.
//
// Every answer is read to its end record, and none is decided before: PHP reports a fatal error last.
func (fastCGI) readAnswer(ctx context.Context, p *post, conn *conn) (reusable bool) {
	conn.readLimit = math.MaxInt // ReadAnswer has its own limits
	seen := &p.seen

	var failText []byte
	answer, kept, err := p.readFastCGIAnswer(conn.reader, func(status int, header http.Header, body io.Reader) {
		var jsonError falsesuccess.JSONErrorFinder
		whole := io.TeeReader(body, &jsonError)

		failText = p.scanForFailText(status, header, whole)
		_, _ = io.Copy(io.Discard, whole) //nolint:errcheck // the error comes again when the end record is read
		p.lateJSONError = jsonError.Found()
	})
	p.kept = kept

	if err != nil {
		p.noteStop(awaitingAnswer, answer.Status, p.wrapSentError(ctx, err))
		p.describeIncomplete(answer.Header, answer.Body)
	} else {
		p.noteAnswer(answer.Status, answer.Header, answer.Body)
		if seen.Outcome == Done {
			seen.failText = failText // which has come after the start
		}
		seen.phpProblem = answer.Problem()

		p.noteEnd(&falsesuccess.Answer{Header: answer.Header, Body: answer.Body, Stderr: answer.Stderr, Fatal: answer.Fatal != nil}, nil)
		p.describeAnswer(answer.Header, answer.Body)
	}

	// The caller parses a batch's list from the excerpt, so the excerpt must stay as it is.
	hasBatchList := p.request.Batch > 0 && seen.Outcome != Unknown && isJSONList(answer.Body)
	if seen.statesSuccess() || hasBatchList {
		p.logStderr(answer.Stderr)
		return false
	}

	seen.Excerpt = p.addPHPErrors(seen.Excerpt, &answer)
	if seen.PageText != "" {
		seen.PageText = string(p.addPHPErrors([]byte(seen.PageText), &answer))
	}
	return false
}

func isJSONList(body []byte) bool {
	return bytes.HasPrefix(bytes.TrimSpace(body), []byte("[")) && json.Valid(body)
}

// addPHPErrors returns the excerpt for a failed request: PHP's fatal error if there is one, and otherwise the given
// excerpt followed by stderr. The result has at most maxExcerpt bytes.
func (p *post) addPHPErrors(excerpt []byte, answer *fastcgi.Answer) []byte {
	if answer.Fatal != nil {
		return p.redactedExcerpt(bytes.TrimSpace(answer.Fatal))
	}

	stderr := p.redactedExcerpt(bytes.TrimSpace(answer.Stderr))
	if len(stderr) == 0 {
		return excerpt
	}

	// Shorten the excerpt to make room for stderr, but not below half of maxExcerpt.
	spaceLeft := maxExcerpt - len(stderr) - len("\n")
	limit := max(spaceLeft, maxExcerpt/2)
	excerpt = p.withoutSecrets(excerpt, limit)

	combined := append(bytes.TrimSpace(excerpt), '\n')
	combined = append(combined, stderr...)
	return p.excerpt(bytes.TrimSpace(combined))
}

// checkFastCGIHeaders refuses FORWARD_HEADERS that a FastCGI target cannot carry.
func checkFastCGIHeaders(target *target, custom []customHeader) error {
	if target.php == nil {
		return nil
	}

	// Build the largest request that the settings can produce.
	largest := fastcgi.Request{
		Script: target.php.script,
		URI:    target.url.RequestURI(),
		Header: []fastcgi.Field{{Name: "Authorization", Value: target.auth}},
	}
	for _, header := range custom {
		if !ascii.IsPlainName(header.name) { // PHP would take Idempotency_Key for Idempotency-Key
			return fmt.Errorf(
				"FORWARD_HEADERS sets %s: with FastCGI, write names with letters, digits and hyphens only", header.name)
		}

		value := header.value.String()
		if header.hasPlaceholder() {
			value = strings.Repeat("x", maxCustomValue)
		}
		largest.Header = append(largest.Header, fastcgi.Field{Name: header.name, Value: value})
	}

	if size := largest.Size(); size > maxFastCGISettings {
		return fmt.Errorf(
			"FORWARD_HEADERS and FORWARD_URL can have %d bytes together, and FastCGI has room for %d: shorten them",
			size, maxFastCGISettings)
	}
	return nil
}
