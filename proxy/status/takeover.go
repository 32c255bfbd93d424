package status

import (
	"time"

	"rabbitonce/proxy/internal/request/repeat"
)

// repeatedAfterTakeover returns a notice if a crash may have doubled work within repeat.ShownFor.
func repeatedAfterTakeover(s *Snapshot) *Notice {
	last := s.LastRepeatAfterTakeover
	if last == nil || time.Since(*last) > repeat.ShownFor {
		return nil
	}

	prevention := "To prevent such repeats, set FORWARD_ON_UNKNOWN=deadletter."
	if s.Batches != nil { // they exclude that setting
		prevention = "To make such repeats harmless, let the service store each key with its work."
	}

	return &Notice{
		What: "messages were sent again after a crash",
		Meanwhile: "Their first requests had no recorded result, so the work may be done twice. " +
			"The last was sent at " + Clock(*last) + ". This notice ends 15 minutes later.",
		Remedy: "If the service stores each Idempotency-Key, do nothing. " +
			`Otherwise search the log for "its replica crashed", and check those IDs in the service. ` +
			prevention,
	}
}
