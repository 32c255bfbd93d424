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

// notices logs likely mistakes that no answer reveals, each kind once.
type notices struct {
	log                     *slog.Logger
	mislabeled, headerCase  atomic.Bool
	daprStatus, springBatch atomic.Bool
}

// SetLogger makes the client warn of likely mistakes in its settings, and of suspicious answers. Call it before the first request.
func (c *Client) SetLogger(log *slog.Logger) {
	c.notices.log = log
	c.reporter.Log = log
}

// checkJSONType warns of a JSON body with another content type. Express, for one, passes an empty object to the handler then.
func (n *notices) checkJSONType(typ string, body []byte) {
	if strings.Contains(typ, "json") || n.mislabeled.Load() || !startsLikeJSON(body) || strings.Contains(typ, "JSON") {
		return
	}
	if json.Valid(bytes.TrimPrefix(body, byteOrderMark)) && !n.mislabeled.Swap(true) {
		n.log.Warn("a body is JSON, but its content type is not: the service may ignore it", "content_type", typ,
			"hint", "if the service expects JSON, add the line Content-Type: application/json to FORWARD_HEADERS")
	}
}

// checkHeaderCase warns of a placeholder that stays empty because the message spells the header differently.
func (n *notices) checkHeaderCase(t template, r *Request) {
	for _, part := range t {
		if n.headerCase.Load() {
			return
		}
		if hint := r.caseHint(part.placeholder); hint != "" && !n.headerCase.Swap(true) {
			n.log.Warn("a placeholder stays empty", "placeholder", "{"+part.placeholder+"}", "hint", hint)
		}
	}
}

// checkDaprStatus warns of a success by which a handler written for Dapr means a failure
// (https://docs.dapr.io/reference/api/pubsub_api).
func (n *notices) checkDaprStatus(header http.Header, body []byte) {
	const shortest, longest = len(`{"status":"DROP"}`), 256
	if len(body) < shortest || len(body) > longest || n.daprStatus.Load() ||
		!bytes.Contains(body, []byte(`RETRY"`)) && !bytes.Contains(body, []byte(`DROP"`)) || requestedOutcome(header) != Unknown {
		return
	}
	if match := daprFailure.FindSubmatch(body); match != nil && !n.daprStatus.Swap(true) {
		n.log.Warn("a successful answer has a Dapr status: the message counts as done", "status", string(match[1]),
			"hint", "answer 500 for RETRY and 422 for DROP; until then, FORWARD_FAIL_TEXT=RETRY retries the former")
	}
}

var daprFailure = regexp.MustCompile(`^\s*\{\s*"status"\s*:\s*"(RETRY|DROP)"`)

// checkSpringBatch warns of a message that holds several, each behind its length.
func (n *notices) checkSpringBatch(r *Request) {
	if _, batch := r.Headers["springBatchFormat"]; batch && !n.springBatch.Swap(true) {
		n.log.Warn("a message is a Spring batch: it is sent as one request, with one ID",
			"hint", "publish with RabbitTemplate instead of BatchingRabbitTemplate, or split the body: each part follows its length in 4 bytes")
	}
}
