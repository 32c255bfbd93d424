package status

import "time"

// emptyBodySkipped returns a notice until a day after hash last made a duplicate of a message without a body.
func emptyBodySkipped(s *Snapshot) *Notice {
	if s.LastSkippedEmptyBody == nil || time.Since(*s.LastSkippedEmptyBody) > idProblemShownFor {
		return nil
	}

	return &Notice{
		What:      "messages with an empty body were skipped as duplicates",
		Meanwhile: "Their ID is a hash, which ignores headers. If they are different events, only the first was processed." + idProblemEnds,
		Remedy: "Join the hash with the header that names the event, as in DEDUP_ID_FROM=hash+header:event-id,hash. " +
			"Keep any other places before it. Then restart all replicas, and publish the skipped events again.",
		Said: "the last at " + Clock(*s.LastSkippedEmptyBody),
	}
}
