package forward

import (
	"crypto/sha256"
	"encoding/hex"
	"strconv"
	"strings"
	"time"

	"rabbitonce/forward/internal/contenttype"
)

// To add a header to the request:
//
//  1. Give it a name that begins with Delivery- or RabbitMQ-, which FORWARD_HEADERS cannot set. Add any other name to
//     whyReserved (request_headers_custom.go).
//  2. Add its value to Request (client.go), and fill that in NewRequest (proxy/pipeline/service/service.go).
//     The commands check, preview and verify build requests of their own: search for "forward.Request{".
//  3. Write it in one of the write*Headers functions below, which serve HTTP and FastCGI. A property whose length the
//     publisher chooses belongs in writeMessageHeaders (request_headers_message.go), which drops what does not fit. Pass a
//     message's text through encodeValue, because headerWriter checks nothing.
//  4. A batch has no headers for each message. In forward/batchcodec, add the value to appendEntry
//     (encode.go), or to newBatchRequest (send.go) if it holds for the whole request.
//  5. Describe the header in docs/5-reference/http.md, and an entry's field in docs/4-options/batches.md. Add both to
//     docs/handler-api.yaml.
//  6. Set the value in TestDocsHeaders (docs_test.go), which holds the table of http.md to the headers that are sent.

const (
	queueHeader = "RabbitMQ-Queue"
	// acceptJSON makes frameworks such as Laravel answer 401 and 422 where they would redirect a browser.
	// The order matters: Rails ignores a header in which a comma stands beside */*, and redirects after saved work.
	// So does the range: with text/* in its place, Spring Boot reports its errors as web pages.
	acceptJSON = "*/*;q=0.8,application/json"
	// maxKey limits the Idempotency-Key, because services store it in a column of limited length.
	maxKey = 512
	// digestPrefix starts the key of an ID that is longer than maxKey.
	digestPrefix = "sha256:"
	// maxCustomValue limits a header of FORWARD_HEADERS after its placeholders are filled.
	maxCustomValue = 1 << 10
)

// appendHead appends the request line and all headers. It also returns how many headers were too large to send.
func (c *Client) appendHead(b []byte, uri string, headers *queueHeaders, r *Request, deadline time.Time) (head []byte, dropped int) {
	b = append(b, c.config.Method...)
	b = append(b, ' ')
	b = append(b, uri...)
	b = append(b, " HTTP/1.1\r\n"...)

	w := headerWriter{text: b}
	w.add("Host", headers.encodedHost)
	dropped = c.writeHeaders(&w, headers, r, deadline)
	if headers.closeConn {
		w.add("Connection", "close")
	}
	w.addInt("Content-Length", len(r.Body))

	return append(w.text, "\r\n"...), dropped
}

// writeHeaders writes the headers that describe the message, and those of FORWARD_HEADERS.
// It returns how many were too large to send.
func (c *Client) writeHeaders(w *headerWriter, headers *queueHeaders, r *Request, deadline time.Time) (dropped int) {
	// The static headers name the client's queue, but a queue named in the request takes precedence.
	fromOtherQueue := r.Queue != "" && r.Queue != c.queue
	for _, header := range headers.static {
		if fromOtherQueue && header.name == queueHeader {
			header.value = encodeValue(r.Queue)
		}
		w.add(wireName(header.name), header.value)
	}

	c.writeAttemptHeaders(w, r, deadline)
	writeEnvelopeHeaders(w, r)

	contentType := c.writeContentHeaders(w, headers.contentType, r)
	if contenttype.IsJSONType(contentType) && !headers.setsAccept && !c.reliesOnAnswerFormat(r) {
		w.add("Accept", acceptJSON)
	}

	for _, header := range headers.dynamic {
		// A key such as {queue}:{id} would be the same for all messages without an ID.
		if r.IdempotencyKey == "" && header.value.needsID() {
			continue
		}

		c.warnings.checkHeaderCase(header.value, r)
		value := header.value.fillHeader(r)
		if len(value) > maxCustomValue {
			dropped++
			continue
		}
		w.addNonEmpty(wireName(header.name), value)
	}

	dropped += writeMessageHeaders(w, r)
	return dropped
}

// writeAttemptHeaders writes Idempotency-Key and the Delivery-* headers.
func (c *Client) writeAttemptHeaders(w *headerWriter, r *Request, deadline time.Time) {
	key := SentKey(r.IdempotencyKey)
	w.addNonEmpty("Idempotency-Key", c.config.IdempotencyKey.format(key))

	if r.Batch > 0 {
		w.addInt("Delivery-Batch", r.Batch)
	} else {
		w.addInt("Delivery-Attempt", r.Attempt)
	}
	if r.OutcomeUnknown {
		w.add("Delivery-Outcome-Unknown", "true")
	}

	w.addMilliseconds("Delivery-Deadline", deadline)
	w.addNonEmpty("Delivery-Report", r.ReportURL)
}

// writeEnvelopeHeaders writes the RabbitMQ-* headers that say how the message was published and delivered.
func writeEnvelopeHeaders(w *headerWriter, r *Request) {
	w.addNonEmpty("RabbitMQ-Exchange", encodeValue(r.Exchange))
	w.addNonEmpty("RabbitMQ-Routing-Key", encodeValue(r.RoutingKey))

	if !r.Timestamp.IsZero() {
		w.addTime("RabbitMQ-Timestamp", rescaleTimestamp(r.Timestamp))
	}
	if r.Priority > 0 {
		w.addInt("RabbitMQ-Priority", int(r.Priority))
	}
	if r.Redelivered {
		w.add("RabbitMQ-Redelivered", "true")
	}
}

// writeContentHeaders writes Content-Type and Content-Encoding, and warns of bodies that the service may misread.
// customType comes from FORWARD_HEADERS, and replaces the message's type if it yields a valid one. It returns the type.
func (c *Client) writeContentHeaders(w *headerWriter, customType template, r *Request) string {
	contentType, encoding := contenttype.Headers(r.ContentType, r.ContentEncoding, r.Body, c.config.ContentType)
	if encoding == "" && c.config.Template == nil {
		encoding = contenttype.CeleryEncoding(r.Headers, r.Body)
	}

	override := customType.fillHeader(r)
	if contenttype.HasSubtype(override) && len(override) <= maxCustomValue {
		contentType = override
	} else {
		c.warnings.checkJSONType(contentType, r.Body)
	}
	c.warnings.checkSpringBatch(r)
	if c.config.Template == nil {
		c.warnings.checkEnvelope(r.ContentType, override)
	}

	w.add("Content-Type", c.config.withBodyCharset(contentType))
	w.addNonEmpty("Content-Encoding", encoding)
	return contentType
}

// reliesOnAnswerFormat reports whether a setting or a caller is fitted to the answer that the service gives without Accept.
func (c *Client) reliesOnAnswerFormat(r *Request) bool {
	return c.config.DoneText != "" || c.config.FailText != "" || c.config.StatusDone.HasRedirect() || r.KeepAnswer
}

// SentQueue returns the RabbitMQ-Queue that the service receives for a queue.
func SentQueue(name string) string { return encodeValue(name) }

// SentContent returns the Content-Type and Content-Encoding that the service receives for these properties, without
// guessing from the body.
func SentContent(contentType, contentEncoding string) (typ, encoding string) {
	return contenttype.Headers(contentType, contentEncoding, nil, "")
}

// SentKey returns the unquoted Idempotency-Key that the service receives for a message ID: a legal header value. An ID
// that is too long is replaced by its digest.
func SentKey(id string) string {
	key := encodeValue(id)

	// An ID that starts with "sha256:" could equal the digest of another ID, so escape its colon.
	if rest, ok := strings.CutPrefix(key, digestPrefix); ok {
		key = "sha256%3A" + rest
	}

	if len(key) <= maxKey {
		return key
	}
	sum := sha256.Sum256([]byte(id))
	return digestPrefix + hex.EncodeToString(sum[:])
}

// format quotes a result of SentKey if f is KeyQuoted. An empty key stays empty.
func (f KeyFormat) format(key string) string {
	if f != KeyQuoted || key == "" {
		return key
	}
	return strconv.Quote(key) // the key is printable ASCII, so only \ and " are escaped
}

// headerWriter appends header lines. It keeps the spelling of names and does not check values.
type headerWriter struct{ text []byte }

func (w *headerWriter) add(name, value string) {
	text := w.startLine(name)
	text = append(text, value...)
	w.endLine(text)
}

func (w *headerWriter) addNonEmpty(name, value string) {
	if value != "" {
		w.add(name, value)
	}
}

func (w *headerWriter) addInt(name string, value int) {
	text := w.startLine(name)
	text = strconv.AppendInt(text, int64(value), 10)
	w.endLine(text)
}

func (w *headerWriter) addTime(name string, value time.Time) {
	text := w.startLine(name)
	text = value.UTC().AppendFormat(text, time.RFC3339Nano)
	w.endLine(text)
}

// addMilliseconds is like addTime, with exactly three decimals. Package time needs thrice as long for a layout of our own.
func (w *headerWriter) addMilliseconds(name string, value time.Time) {
	text := w.startLine(name)
	text = value.UTC().AppendFormat(text, time.RFC3339)
	text = text[:len(text)-len("Z")]

	millis := value.Nanosecond() / int(time.Millisecond)
	text = append(text, '.', byte('0'+millis/100), byte('0'+millis/10%10), byte('0'+millis%10), 'Z')
	w.endLine(text)
}

// startLine returns the text so far followed by "name: ". The caller appends the value and calls endLine.
func (w *headerWriter) startLine(name string) []byte {
	text := append(w.text, name...)
	return append(text, ": "...)
}

// endLine ends the line that startLine began, and stores the text.
func (w *headerWriter) endLine(text []byte) { w.text = append(text, "\r\n"...) }
