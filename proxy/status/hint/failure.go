package hint

import (
	"rabbitonce/dedup"
	"rabbitonce/forward"
	"rabbitonce/proxy/output"
	"rabbitonce/proxy/status/failure"
)

// IDForEmptyBody completes a sentence about DEDUP_ID_FROM finding no ID in a message without a body.
const IDForEmptyBody = "the body is empty, so set it to the header that holds the ID, as header:NAME, " +
	"or have the publisher set message_id"

// MissingIDRemedy completes a sentence about DEDUP_ID_FROM finding no ID. likelyFrom is the setting that would find what
// looks like one, or "".
func MissingIDRemedy(likelyFrom string) string {
	if likelyFrom != "" {
		return "another place looks like the ID. If each event has its own value there, set DEDUP_ID_FROM=" + likelyFrom
	}
	return "set it to the field that holds the ID, or have the publisher set message_id (" +
		output.ManualAddress + "docs/2-adopt/choose-the-id.md)"
}

// ForFailure is like [Setup.For], but also knows the failures without a request, for which result is zero.
func (s Setup) ForFailure(f failure.Failure, result forward.Result) string {
	switch {
	case f.Reason == dedup.ReasonMissingID:
		return "messages have no ID where DEDUP_ID_FROM looks: " + MissingIDRemedy(f.LikelyIDFrom)
	case f.Reason == dedup.ReasonConflict:
		return "different messages have the same ID: check that DEDUP_ID_FROM names a value that is unique to each event"

	case f.Kind == failure.Job && f.Outcome == forward.Unknown:
		return "accepted jobs fall silent: " +
			"check that the service reaches SIDECAR_URL and reports working at least twice in FORWARD_SILENCE"
	case f.Kind == failure.Job:
		return "the service reports that its jobs do not succeed: look at its log"

	case f.Outcome == forward.Reject && f.Status == 0:
		return "cannot build requests from the messages: their dead letters show what FORWARD_BODY or a placeholder lacks"
	default:
		return s.For(result)
	}
}
