package sidecar

import (
	"encoding/json"
	"net/http"
	"runtime"
	"strconv"

	"rabbitonce/proxy/internal/publishrequest"
	"rabbitonce/proxy/outbound"
)

// Why a request is refused before it reaches the publisher.
const (
	badToken    outbound.Reason = "token"
	webPage     outbound.Reason = "web-page"
	wrongMethod outbound.Reason = "method"
	slowBody    outbound.Reason = "slow-body"
)

// outcome is a label of rabbitonce_publishes_total.
type outcome string

const (
	confirmed outcome = "confirmed"
	unrouted  outcome = "unrouted"
	refused   outcome = "refused" // a repeat would be refused too
	unsent    outcome = "unsent"  // a repeat may succeed
	unknown   outcome = "unknown"
)

var answers = map[outbound.Reason]struct {
	code    int
	outcome outcome
}{
	publishrequest.MissingKey: {http.StatusBadRequest, refused},
	outbound.Invalid:          {http.StatusBadRequest, refused},
	badToken:                  {http.StatusUnauthorized, refused},
	webPage:                   {http.StatusForbidden, refused},
	publishrequest.NotAllowed: {http.StatusForbidden, refused},
	outbound.AccessRefused:    {http.StatusForbidden, refused},
	outbound.NoExchange:       {http.StatusNotFound, refused},
	wrongMethod:               {http.StatusMethodNotAllowed, refused},
	outbound.TooLarge:         {http.StatusRequestEntityTooLarge, refused},
	outbound.Unrouted:         {http.StatusUnprocessableEntity, unrouted},
	outbound.UnroutedCopy:     {http.StatusUnprocessableEntity, unknown},
	outbound.UnroutedDelayed:  {http.StatusUnprocessableEntity, unknown},
	slowBody:                  {http.StatusServiceUnavailable, unsent},
	outbound.BrokerAway:       {http.StatusServiceUnavailable, unsent},
	outbound.BrokerBlocked:    {http.StatusServiceUnavailable, unsent},
	outbound.NoRoom:           {http.StatusServiceUnavailable, unsent},
	outbound.Nacked:           {http.StatusServiceUnavailable, unknown},
	outbound.NoConfirm:        {http.StatusGatewayTimeout, unknown},
}

type success struct {
	MessageID string `json:"message_id"`
	Routed    bool   `json:"routed"`
}

// writeSuccess sends the whole answer, then yields. The broker confirms many messages at once: their answers go out before the
// server looks for this client's next request, which cannot be there yet. That gains 4% on a fast machine, and nothing on a slow one.
func writeSuccess(w http.ResponseWriter, id string, routed bool) {
	body, _ := json.Marshal(success{MessageID: id, Routed: routed}) // cannot fail for these types
	body = append(body, '\n')
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Content-Length", strconv.Itoa(len(body))) // or the flush would start a chunked answer
	_, _ = w.Write(body)                                      // fails only if the client is gone
	_ = http.NewResponseController(w).Flush()
	runtime.Gosched()
}

func writeFailure(w http.ResponseWriter, id string, f *outbound.Failure) {
	answer := answers[f.Reason]
	p := problem{Status: answer.code, Detail: f.Detail, Reason: string(f.Reason), Published: "no"}
	if answer.outcome == unknown {
		p.Published, p.MessageID = "unknown", id // a generated ID is needed for the repeat
	}
	p.write(w)
}
