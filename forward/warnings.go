package forward

import (
	"bytes"
	"encoding/json"
	"log/slog"
	"net/http"
	"regexp"
	"strings"
	"sync/atomic"
)

// warnings logs likely mistakes that make no request fail, each kind once.
type warnings struct {
	log *slog.Logger

	warnedJSONType    atomic.Bool
	warnedHeaderCase  atomic.Bool
	warnedDaprStatus  atomic.Bool
	warnedSpringBatch atomic.Bool
}

// SetLogger makes the client warn of likely mistakes in its settings, and of suspicious answers. Call it before the
// first request.
func (c *Client) SetLogger(log *slog.Logger) {
	c.warnings.log = log
	c.reporter.Log = log
}

// warnOnce sets warned, and logs the warning unless warned was already set.
func (w *warnings) warnOnce(warned *atomic.Bool, message string, attributes ...any) {
	alreadyWarned := warned.Swap(true)
	if !alreadyWarned {
		w.log.Warn(message, attributes...)
	}
}

// checkJSONType warns of a JSON body with another content type. Express, for example, then passes an empty object to
// the handler.
func (w *warnings) checkJSONType(contentType string, body []byte) {
	declaresJSON := strings.Contains(contentType, "json") || strings.Contains(contentType, "JSON")
	if declaresJSON || w.warnedJSONType.Load() || !startsLikeJSON(body) {
		return
	}

	if json.Valid(bytes.TrimPrefix(body, byteOrderMark)) {
		w.warnOnce(&w.warnedJSONType, "a body is JSON, but its content type is not: the service may ignore it",
			"content_type", contentType,
			"hint", "if the service expects JSON, add the line Content-Type: application/json to FORWARD_HEADERS")
	}
}

// checkHeaderCase warns of a placeholder that stays empty because the message spells the header differently.
func (w *warnings) checkHeaderCase(t template, r *Request) {
	for _, part := range t {
		if w.warnedHeaderCase.Load() {
			return
		}

		if hint := r.caseHint(part.placeholder); hint != "" {
			w.warnOnce(&w.warnedHeaderCase, "a placeholder stays empty",
				"placeholder", "{"+part.placeholder+"}",
				"hint", hint)
		}
	}
}

// checkDaprStatus warns of a successful answer with a body like {"status":"RETRY"}. That is how a handler written for
// Dapr reports a failure (https://docs.dapr.io/reference/api/pubsub_api).
func (w *warnings) checkDaprStatus(header http.Header, body []byte) {
	const (
		minLength = len(`{"status":"DROP"}`)
		maxLength = 256
	)
	if len(body) < minLength || len(body) > maxLength || w.warnedDaprStatus.Load() {
		return
	}

	// A cheap search spares most answers the regular expression. A handler that sends Delivery-Action needs no warning.
	hasDaprWord := bytes.Contains(body, []byte(`RETRY"`)) || bytes.Contains(body, []byte(`DROP"`))
	if !hasDaprWord || requestedOutcome(header) != Unknown {
		return
	}

	if match := daprFailure.FindSubmatch(body); match != nil {
		w.warnOnce(&w.warnedDaprStatus, "a successful answer has a Dapr status: the message counts as done",
			"status", string(match[1]),
			"hint", "answer 500 for RETRY and 422 for DROP; until then, FORWARD_FAIL_TEXT=RETRY retries the former")
	}
}

var daprFailure = regexp.MustCompile(`^\s*\{\s*"status"\s*:\s*"(RETRY|DROP)"`)

// checkSpringBatch warns of a message into which Spring has packed several messages.
func (w *warnings) checkSpringBatch(r *Request) {
	if _, isBatch := r.Headers["springBatchFormat"]; isBatch {
		w.warnOnce(&w.warnedSpringBatch, "a message is a Spring batch: it is sent as one request, with one ID",
			"hint", "publish with RabbitTemplate instead of BatchingRabbitTemplate, "+
				"or split the body: each part follows its length in 4 bytes")
	}
}
