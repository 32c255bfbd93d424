package hint

import (
	"rabbitonce/dedup"
	"rabbitonce/forward"
	"rabbitonce/proxy/output"
	"rabbitonce/proxy/status/failure"
)

// MissingIDRemedy completes a sentence about DEDUP_ID_FROM finding no ID. likelyFrom is the setting that would find what
// looks like one, or "".
func MissingIDRemedy(likelyFrom string) string {
	if likelyFrom != "" {
		return "another place looks like the ID. If each event has its own value there, set DEDUP_ID_FROM=" + likelyFrom
	}

	return "set it to the field that holds the ID. If there is none, have the publisher set message_id, " +
		"or set DEDUP_ON_MISSING_ID=hash, which treats identical messages as duplicates" + HashCaveat
}

// ForFailure is like [Setup.For], but also knows the failures without a request, for which result is zero.
func (s Setup) ForFailure(f failure.Failure, result forward.Result) string {
	switch {
	case f.Reason == dedup.ReasonMissingID:
		return "messages have no ID where DEDUP_ID_FROM looks: " + MissingIDRemedy(f.LikelyIDFrom)
	case f.Reason == dedup.ReasonConflict:
		return "messages with the same ID have different bodies: DEDUP_ID_FROM names a field that is not unique, " +
			"or a publisher reuses its IDs after a restore (see " + output.ManualAddress + "docs/3-run/replays.md)"

	case f.Kind == failure.Job && f.Outcome == forward.Unknown:
		return "accepted jobs fall silent: " +
			"check that the service reaches SIDECAR_URL and reports working at least twice in FORWARD_SILENCE"
	case f.Kind == failure.Job:
		return "the service reports that its jobs do not succeed: look at its log"

	case f.Outcome == forward.Reject && f.Status == 0:
		return "cannot build requests from the messages: check FORWARD_BODY and the placeholders of FORWARD_URL, " +
			"and see x-rabbitonce-error in the dead letters; a changed setting needs a restart"
	default:
		return s.For(result)
	}
}
