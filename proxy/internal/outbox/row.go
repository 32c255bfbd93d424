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
	// smallRow is how many bytes of headers and payload come with the take. Those of a larger row are read by themselves.
	smallRow = 64 << 10
	// maxHeaders is the limit of POST /publish.
	maxHeaders = 2 * broker.DefaultFrameSize
	// maxID is AMQP's limit. The take cuts a longer ID, so not even its hash would be its own.
	maxID = 255
)

// row is a row that this replica has taken.
type row struct {
	// seq alone does not identify what was taken: a TRUNCATE or a restore gives it to another row, and a row can be edited. mark
	// changes with id and destination. Where it does not also change with headers and payload, digest does.
	seq          int64
	mark, digest string

	id string
	destination
	attempts                 int // including this one
	headersSize, payloadSize int64
	headers, payload         string // empty until a large row is read, and once the row is sent
	lease                    time.Duration
	leaseEnd                 time.Time

	// What became of the row. Without a failure and unless postponed, it was confirmed.
	failure   *outbound.Failure
	postponed bool          // it was not sent, so the attempt does not count
	delay     time.Duration // until it is due again
}

type destination struct{ exchange, key string }

func (r *row) size() int64     { return r.headersSize + r.payloadSize }
func (r *row) isLarge() bool   { return r.size() > smallRow }
func (r *row) confirmed() bool { return r.failure == nil && !r.postponed }

// checkSize refuses a row before it is read.
func (r *row) checkSize(cfg *config.Publish) *outbound.Failure {
	if r.headersSize > maxHeaders {
		return outbound.Failf(outbound.Invalid, "the column headers has more than %d bytes: move data into the payload", maxHeaders)
	}
	return publishrequest.CheckSize(cfg, r.payloadSize)
}

// message reads the row as a POST /publish.
func (r *row) message(cfg *config.Publish) (*outbound.Message, *outbound.Failure) {
	header, failure := parseHeaders(r.headers)
	if failure != nil {
		return nil, failure
	}
	if r.id == "" { // a generated ID would differ for each copy
		return nil, &outbound.Failure{Reason: publishrequest.MissingKey}
	}
	if len(r.id) > maxID {
		return nil, outbound.Failf(outbound.Invalid, "the column id has more than %d bytes: shorten it", maxID)
	}
	header.Set("Idempotency-Key", url.PathEscape(r.id))
	return publishrequest.Message(cfg, r.exchange, r.key, header, []byte(r.payload))
}

// parseHeaders reads a JSON object. A value that is no string stands for its JSON text, so RabbitMQ-Headers can be an object.
func parseHeaders(text string) (http.Header, *outbound.Failure) {
	header := http.Header{}
	if text = strings.TrimSpace(text); text == "" || text == "[]" { // PHP encodes an empty map as a list
		return header, nil
	}
	var object map[string]json.RawMessage
	if !utf8.ValidString(text) || json.Unmarshal([]byte(text), &object) != nil {
		return nil, outbound.Failf(outbound.Invalid, `the column headers must be NULL or a JSON object in UTF-8, like {"Content-Type": "application/json"}`)
	}
	for name, raw := range object {
		var value string
		switch {
		case string(raw) == "null":
			continue
		case strings.EqualFold(name, "Idempotency-Key"):
			return nil, outbound.Failf(outbound.Invalid, "the column headers has an Idempotency-Key: move it to the column id")
		case json.Unmarshal(raw, &value) != nil:
			value = strings.ReplaceAll(string(raw), "%", "%25")
		}
		header.Add(name, value)
	}
	return header, nil
}

// explain returns the text of the column error. It replaces the remedies that only a request can follow.
func explain(f *outbound.Failure) string {
	detail := f.Detail
	switch f.Reason {
	case publishrequest.MissingKey:
		detail = "the column id is blank or stands for an unset value, like undefined or null: set one that names the event"
	case outbound.Unrouted, outbound.UnroutedCopy:
		detail = "no queue took the message: create or bind one, or delete the row"
	case outbound.UnroutedDelayed:
		detail = "no queue took the message yet: remove the header x-delay and delay the row with due_at, or bind a queue"
	}
	return string(f.Reason) + ": " + detail
}

// storable shortens text to printable ASCII, which a column of any character set accepts.
func storable(text string) string {
	const longest = 500
	text = strings.Map(func(r rune) rune {
		if r < ' ' || r > '~' {
			return '?'
		}
		return r
	}, text)
	return text[:min(len(text), longest)]
}
