package flow

import (
	"fmt"
	"net/http"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/forward"
)

// Failure is how a message did not end done.
type Failure struct {
	Outcome forward.Outcome // of its request; meaningless with a reason
	Status  int             // of the answer; 0 without one
	Reason  dedup.Reason    // missing ID or conflict: there was no request
	Began   time.Time       // of its request
}

// sent tells whether there was a request: one that could not be made from the message is rejected without a status.
func (s Failure) sent() bool {
	return s.Reason == 0 && (s.Outcome != forward.Reject || s.Status != 0)
}

// cutOff tells whether the request ended without an answer.
func (s Failure) cutOff() bool { return s.Outcome == forward.Unknown && s.Status == 0 && s.Reason == 0 }

func (s Failure) String() string {
	switch {
	case s.Reason != 0:
		return s.Reason.String()
	case s.Status != 0:
		return fmt.Sprintf("%s (status %d)", s.Outcome, s.Status)
	case s.cutOff(): // alone it reads as if nobody knew why
		return s.Outcome.String() + " (no whole answer)"
	}
	return s.Outcome.String()
}

// missingIDRemedy is what helps where DEDUP_ID_FROM finds no ID.
const MissingIDRemedy = "set it to the place that has one; where there is none, have the publisher set message_id, or set DEDUP_ON_MISSING_ID=hash, which takes equal messages for copies"

// advice names the likely cause of setbacks that follow one another, and the setting to look at.
func (s Failure) Advice() string {
	switch {
	case s.Reason == dedup.ReasonMissingID:
		return "messages have no ID where DEDUP_ID_FROM looks: " + MissingIDRemedy
	case s.Reason == dedup.ReasonConflict:
		return "messages with one ID have different bodies: DEDUP_ID_FROM names something that is not unique to a message"
	case !s.sent():
		return "no request can be made of the messages: check FORWARD_BODY and the placeholders of FORWARD_URL, and see x-rabbitonce-error in the dead letters"
	}
	switch s.Status {
	case 0:
		return "the service gives no whole answer: look at its log, and set FORWARD_TIMEOUT longer than its own limit"
	case http.StatusNotFound, http.StatusMethodNotAllowed, http.StatusGone:
		return "the service does not know the path or does not take POST there: check FORWARD_URL"
	case http.StatusUnauthorized, http.StatusForbidden, http.StatusProxyAuthRequired:
		return "the service wants credentials: put them into FORWARD_URL or FORWARD_HEADERS"
	case http.StatusConflict:
		return "services often answer 409 for work that was done before: if yours does, set FORWARD_STATUS_DONE=200-299,409"
	case http.StatusUnsupportedMediaType:
		return "the service does not take this content type: see FORWARD_CONTENT_TYPE"
	case http.StatusRequestEntityTooLarge, http.StatusRequestHeaderFieldsTooLarge:
		return "the request is too large for the service or a server before it: raise its limit"
	case http.StatusMovedPermanently, http.StatusFound, http.StatusSeeOther, http.StatusTemporaryRedirect, http.StatusPermanentRedirect:
		return "the service redirects, which is not followed: set FORWARD_URL to where it redirects to"
	case http.StatusTooManyRequests, http.StatusServiceUnavailable, http.StatusTooEarly:
		return "the service is overloaded or not ready: lower FORWARD_CONCURRENCY or set FORWARD_RATE"
	case http.StatusBadGateway, http.StatusGatewayTimeout:
		return "a proxy before the service gets no answer from it: look at the service, and at the proxy's own timeout"
	}
	if s.Outcome == forward.Reject {
		return "the service refuses the messages: look at its log; is FORWARD_URL the right service, and should FORWARD_BODY unwrap an envelope?"
	}
	return "the service fails: look at its log"
}
