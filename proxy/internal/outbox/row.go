package outbox

import (
	"encoding/json"
	"net/http"
	"net/url"
	"strings"
	"time"
	"unicode/utf8"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/internal/publishrequest"
	"rabbitonce/proxy/outbound"
)

const (
	// maxSmallRow is the most bytes of headers and payload that are read when a row is taken. The content of a larger
	// row is read by a separate statement.
	maxSmallRow = 64 << 10
	// maxHeaders is the most bytes of headers, as for POST /publish.
	maxHeaders = 2 * broker.DefaultFrameSize
	// maxID is AMQP's limit for message_id. A longer ID is truncated when its row is taken, so not even its hash would
	// be unique.
	maxID = 255
)

// row is a row that this replica has taken.
type row struct {
	// seq alone does not identify what was taken: a TRUNCATE or a restore gives the number to another row, and a row
	// can be edited. Statements therefore also compare version and digest.
	seq     int64
	version string // changes with id and destination; in PostgreSQL, with every update
	digest  string // changes with headers and payload; empty in PostgreSQL

	id          string
	destination destination
	attempts    int // including the current attempt
	headersSize int64
	payloadSize int64
	lease       time.Duration
	leaseEnd    time.Time

	// The content is empty until a large row is read, and again once the row is sent.
	headers string
	payload string

	// The outcome. A row that has neither failed nor been postponed was confirmed.
	failure   *outbound.Failure
	postponed bool          // the row was not sent, so the attempt does not count
	delay     time.Duration // until the row is due again
}

type destination struct {
	exchange string
	key      string
}

func (r *row) size() int64 { return r.headersSize + r.payloadSize }

func (r *row) isLarge() bool { return r.size() > maxSmallRow }

func (r *row) confirmed() bool { return r.failure == nil && !r.postponed }

func (r *row) leaseExpired() bool { return time.Now().After(r.leaseEnd) }

// dropContent frees the memory of headers and payload.
func (r *row) dropContent() {
	r.headers = ""
	r.payload = ""
}

// checkSize returns a failure if the headers or the payload are too large. The content need not have been read.
func (r *row) checkSize(cfg *config.Publish) *outbound.Failure {
	if r.headersSize > maxHeaders {
		return outbound.Failf(outbound.Invalid,
			"the column headers has more than %d bytes: move data into the payload", maxHeaders)
	}
	return publishrequest.CheckSize(cfg, r.payloadSize)
}

// message builds the row's message by the rules of POST /publish, with the column id as the Idempotency-Key.
func (r *row) message(cfg *config.Publish) (*outbound.Message, *outbound.Failure) {
	header, failure := parseHeaders(r.headers)
	if failure != nil {
		return nil, failure
	}

	if r.id == "" { // a generated ID would differ each time the row is published
		return nil, &outbound.Failure{Reason: publishrequest.MissingKey}
	}
	if len(r.id) > maxID {
		return nil, outbound.Failf(outbound.Invalid, "the column id has more than %d bytes: shorten it", maxID)
	}
	header.Set("Idempotency-Key", url.PathEscape(r.id)) // publishrequest percent-decodes header values

	return publishrequest.Message(cfg, r.destination.exchange, r.destination.key, header, []byte(r.payload))
}

// rescheduleValues returns what to write to a postponed or failed row: the number of attempts to subtract, and the
// text of the column error. An empty text means that the column keeps its value.
func (r *row) rescheduleValues() (refundedAttempts int64, errorText string) {
	if r.postponed {
		return 1, ""
	}
	return 0, storable(explain(r.failure))
}

// parseHeaders converts the column headers, a JSON object, to HTTP headers. Members that are null are left out.
func parseHeaders(text string) (http.Header, *outbound.Failure) {
	header := http.Header{}
	text = strings.TrimSpace(text)
	if text == "" || text == "[]" { // PHP encodes an empty map as a list
		return header, nil
	}

	var object map[string]json.RawMessage
	err := json.Unmarshal([]byte(text), &object)
	if err != nil || !utf8.ValidString(text) {
		return nil, outbound.Failf(outbound.Invalid,
			`the column headers must be NULL or a JSON object in UTF-8, like {"Content-Type": "application/json"}`)
	}

	for name, raw := range object {
		if string(raw) == "null" {
			continue
		}
		if strings.EqualFold(name, "Idempotency-Key") {
			return nil, outbound.Failf(outbound.Invalid,
				"the column headers has an Idempotency-Key: move it to the column id")
		}
		header.Add(name, headerValue(raw))
	}
	return header, nil
}

// headerValue returns the content of a JSON string. For any other value it returns the JSON text, so that
// RabbitMQ-Headers can be written as an object.
func headerValue(raw json.RawMessage) string {
	var value string
	if err := json.Unmarshal(raw, &value); err != nil {
		return strings.ReplaceAll(string(raw), "%", "%25") // header values are percent-decoded later
	}
	return value
}

// explain describes a failure for the column error. Advice that only suits an HTTP request is replaced by advice
// for a row.
func explain(failure *outbound.Failure) string {
	detail := failure.Detail
	switch failure.Reason {
	case publishrequest.MissingKey:
		detail = "the column id is blank or stands for an unset value, like undefined or null: set one that names the event"
	case outbound.Unrouted, outbound.UnroutedCopy:
		detail = "no queue took the message: create or bind one, or delete the row"
	case outbound.UnroutedDelayed:
		detail = "no queue took the message yet: remove the header x-delay and delay the row with due_at, or bind a queue"
	}

	return string(failure.Reason) + ": " + detail
}

// storable truncates text and reduces it to printable ASCII, which a column of any character set accepts.
func storable(text string) string {
	const maxLength = 500

	text = strings.Map(func(r rune) rune {
		if r < ' ' || r > '~' {
			return '?'
		}
		return r
	}, text)

	return text[:min(len(text), maxLength)]
}
