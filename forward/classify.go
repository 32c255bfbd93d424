package forward

import (
	"net/http"
	"strconv"
	"strings"
	"time"
)

// Outcome is the result of a POST. Its text is the value in logs, the metric label and the first column of the table in
// docs/handlers.md. The zero value is Unknown, which assumes the least.
type Outcome uint8

const (
	// Unknown means the service may or may not have done the work.
	Unknown Outcome = iota
	// Done means the service has done the work.
	Done
	// Defer means the service asks for the message again later.
	Defer
	// Fail means this attempt failed and another may succeed.
	Fail
	// Reject means the service will never accept this message.
	Reject
	// Unreachable means no byte of the request was sent, or the port proved to speak TLS or another protocol.
	Unreachable
	// Accepted means the service has started a job and will report its outcome.
	Accepted
)

// Outcomes returns every outcome, in the order of the documentation.
func Outcomes() []Outcome {
	return []Outcome{Done, Defer, Fail, Reject, Unknown, Unreachable, Accepted}
}

var outcomeNames = [...]string{
	Unknown: "unknown", Done: "done", Defer: "defer", Fail: "fail", Reject: "reject", Unreachable: "unreachable", Accepted: "accepted",
}

// String returns the outcome's name, or "unknown" for an undefined value.
func (o Outcome) String() string {
	if int(o) >= len(outcomeNames) {
		o = Unknown
	}
	return outcomeNames[o]
}

const (
	// maxRetryAfter keeps one wrong Retry-After from delaying a message for days.
	maxRetryAfter = time.Hour
	// statusClientClosed is a proxy's status for a request that it gave up, before or after passing it on.
	statusClientClosed = 499
)

// Classify returns the outcome of an answer under the default settings and, for Defer, the delay that the service requested.
// now is used only for a date in Retry-After.
func Classify(status int, h http.Header, now time.Time) (Outcome, time.Duration) {
	table := (&Config{}).outcomes()
	return table.classify(status, h, now)
}

func (t *statusTable) classify(status int, h http.Header, now time.Time) (Outcome, time.Duration) {
	if status < lowestStatus { // not a final answer, so its headers do not count
		return Unknown, 0
	}
	outcome := t.outcome(status)
	if action := parseAction(h); action.outcome != Unknown || action.contradictory {
		outcome = action.outcome
	} else if status == http.StatusRequestEntityTooLarge && t.defer413 && h.Get("Retry-After") != "" {
		outcome = Defer
	}
	if outcome != Defer {
		return outcome, 0
	}
	return outcome, ParseRetryAfter(h, now)
}

// defaultOutcome returns the outcome of a status unless a FORWARD_STATUS_* setting changes it.
func defaultOutcome(status int) Outcome {
	switch status {
	case 409, 425, 429, 503:
		return Defer
	case statusClientClosed, 502, 504:
		return Unknown
	case 401, 403, 404, 405, 408, 421:
		return Fail
	}
	switch status / 100 {
	case 2:
		return Done
	case 3, 5:
		return Fail
	case 4:
		return Reject
	}
	return Unknown
}

// ParseRetryAfter parses Retry-After as seconds or a date (RFC 9110, 10.2.3), up to maxRetryAfter. An invalid value counts as 0.
func ParseRetryAfter(h http.Header, now time.Time) time.Duration {
	value := strings.TrimSpace(h.Get("Retry-After"))
	if value == "" {
		return 0
	}
	if strings.Trim(value, "0123456789") == "" {
		seconds, err := strconv.ParseUint(value, 10, 32)
		if err != nil { // digits only, so the number is too large
			return maxRetryAfter
		}
		return min(time.Duration(seconds)*time.Second, maxRetryAfter)
	}
	date, err := http.ParseTime(value)
	if err != nil {
		return 0
	}
	return min(max(date.Sub(now), 0), maxRetryAfter)
}
