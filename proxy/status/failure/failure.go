// Package failure describes why a message has not succeeded.
package failure

import (
	"fmt"
	"net/http"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/forward"
	"rabbitonce/proxy/status/unknown"
)

// Kind is what kept a message from succeeding.
type Kind uint8

// The kinds.
const (
	Request               Kind = iota + 1 // a request ended with Outcome, and with Status if there was a response
	Job                                   // Outcome was reported, or is unknown because the job fell silent
	Unsent                                // no request was sent, because of Reason
	DeadLetter                            // dead-lettered for Reason; Status is that of the last response
	UnpublishedDeadLetter                 // like DeadLetter, but the broker has not confirmed it yet
	Busy                                  // another holder has the record
	NotDue                                // the record waits for a retry
	ForeignKey                            // the key of its record holds a value that another program wrote
	LateCommit                            // its holder is lost, a search has found no work, and the request may still commit
)

// Parts of the text that clients of the admin API recognise.
const (
	DeadLetterPrefix  = "dead letter: "       // the reason follows
	UnpublishedSuffix = ", not published yet" // the broker has not confirmed the dead letter
	BusyText          = "a request for it may still be in flight"
	NotDueText        = "it waits for its next attempt"
)

// OverdueAfter is how long past its due time a retry is still expected in this process. After that, another replica
// may have processed it.
const OverdueAfter = 30 * time.Second

// Failure says why a message has not succeeded.
type Failure struct {
	Kind    Kind
	Outcome forward.Outcome
	Reason  dedup.Reason
	Status  int
	InDoubt bool // see ReasonName

	// WhyUnknown is set for a request that rabbitonce has ended, and for its dead letter.
	WhyUnknown unknown.Cause
	// Scheduled means that the service has asked for the message at a later time, which is no sign of trouble.
	Scheduled bool
	// Braked means that the brake has held the retry, which then waits for its turn.
	Braked bool
	// LikelyIDFrom is the DEDUP_ID_FROM that would find what looks like the ID of a message that has none, or "".
	LikelyIDFrom string
}

// OfRequest describes a request that did not succeed.
func OfRequest(result forward.Result) Failure {
	unavailable := result.Status == http.StatusServiceUnavailable // as in maintenance, which operators should see

	return Failure{
		Kind:       Request,
		Outcome:    result.Outcome,
		Status:     result.Status,
		WhyUnknown: unknown.CauseOf(result),
		Scheduled:  result.RetryAfter > 0 && !unavailable,
	}
}

// HasUnknownOutcome reports whether f is a request with an unknown outcome, or its dead letter.
func (f Failure) HasUnknownOutcome() bool {
	return f.Kind == Request && f.Outcome == forward.Unknown || f.Reason == dedup.ReasonUnknownOutcome
}

// String describes the failure to an operator, for example "dead letter: rejected (status 422)".
func (f Failure) String() string {
	switch f.Kind {
	case Unsent:
		return f.withStatus(ReasonName(f.Reason, f.Status, f.InDoubt))
	case DeadLetter:
		return DeadLetterPrefix + f.withStatus(ReasonName(f.Reason, f.Status, f.InDoubt))
	case UnpublishedDeadLetter:
		return DeadLetterPrefix + f.withStatus(ReasonName(f.Reason, f.Status, f.InDoubt)) + UnpublishedSuffix
	case Busy, LateCommit:
		return BusyText
	case NotDue:
		return NotDueText
	case ForeignKey:
		return "its key in the store holds what another program wrote"
	default:
		return f.describeOutcome()
	}
}

// describeOutcome says how a request or a job ended.
func (f Failure) describeOutcome() string {
	unanswered := f.Outcome == forward.Unknown && f.Status == 0

	switch {
	case f.Kind == Job && unanswered:
		return "unknown (silent job)"
	case f.Kind == Job:
		return f.Outcome.String() + " (reported)"
	case unanswered:
		return f.Outcome.String() + " (no complete response)"
	default:
		return f.withStatus(f.Outcome.String())
	}
}

// withStatus formats a reason or an outcome, followed by the HTTP status if there was a response.
func (f Failure) withStatus(what string) string {
	if f.Status == 0 {
		return what
	}
	return fmt.Sprintf("%s (status %d)", what, f.Status)
}

// Cause names the problem behind a series of failures like f. It returns "" if f points to no particular problem.
func (f Failure) Cause() string {
	switch {
	case f.Status/100 == 2 && f.Kind != Job:
		return fmt.Sprint("the service answers ", f.Status, " without confirming the work")
	case f.Status != 0 && f.Kind != Job: // a job ends with a report, not with a response
		return fmt.Sprint("the service answers ", f.Status)
	case f.Kind == Job && f.Outcome == forward.Unknown:
		return "the service does not report on its jobs"
	case f.Kind == Request && f.Outcome == forward.Unknown:
		return "the service times out or drops connections"
	case f.Kind == Unsent && f.Reason == dedup.ReasonMissingID:
		return "messages have no ID"
	case f.Kind == Unsent && f.Reason == dedup.ReasonConflict:
		return "different messages have the same ID"
	}
	return ""
}
