package forward

import (
	"bytes"
	"encoding/json"
	"log/slog"
	"strings"
	"sync/atomic"
)

// notices logs likely mistakes that no answer reveals, each kind once.
type notices struct {
	log                    *slog.Logger
	mislabeled, headerCase atomic.Bool
}

// SetLogger makes the client warn of likely mistakes in its settings. Call it before the first request.
func (c *Client) SetLogger(log *slog.Logger) { c.notices.log = log }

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
