package status

import (
	"time"

	"rabbitonce/proxy/status/failure"
)

// awaitsLateCommit returns a notice if an ordered message waits for a request whose answer was not recorded.
func awaitsLateCommit(s *Snapshot) *Notice {
	if !s.Ordered {
		return nil
	}

	for _, f := range s.Failures {
		if f.Failure.Kind != failure.LateCommit || f.Next == nil || time.Now().After(*f.Next) {
			continue
		}

		return &Notice{
			What:      "a request without a recorded answer may still save its work",
			Meanwhile: "Its message waits, so that the work is not done twice. Because of ORDERING, the messages behind it wait too.",
			Remedy:    "This ends by itself, and a restart does not shorten it. `rabbitonce inspect QUEUE` lists the message.",
			Said:      "the next search is at " + Clock(*f.Next),
			Since:     f.At,
		}
	}
	return nil
}
