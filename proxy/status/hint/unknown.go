package hint

import (
	"fmt"
	"math"
	"time"

	"rabbitonce/proxy/output"
	"rabbitonce/proxy/status/unknown"
)

// Load is what the queues of one replica can send to one address at once.
type Load struct {
	Queues   int
	Requests int
}

// With returns the load with one more queue, of this FORWARD_CONCURRENCY.
func (l Load) With(concurrency int) Load {
	return Load{Queues: l.Queues + 1, Requests: l.Requests + concurrency}
}

// ForUnknown says why outcomes were unknown, and where to look, as sentences. It returns "" for the zero cause.
func (s Setup) ForUnknown(cause unknown.Cause) string {
	neededLease := s.Timeout + 5*time.Second

	switch cause {
	case unknown.Timeout: // a line in front of too few workers looks the same as a lock
		return "Requests have timed out after " + seconds(s.Timeout) + ": look in the service for a lock. " +
			"If it has too few workers for the " + output.Plural(s.Load.Requests, "request") +
			" that this replica can send at once, lower FORWARD_CONCURRENCY."
	case unknown.LostLease:
		if s.Lease < neededLease {
			return "Requests were cut off while the store was silent. To let them finish next time, set DEDUP_LEASE=" + seconds(neededLease) + "."
		}
		return "Requests were cut off because their claims were lost: check whether the store has failed over."
	default:
		return ""
	}
}

// seconds formats a duration as the value of a setting, rounded up.
func seconds(d time.Duration) string { return fmt.Sprintf("%.0fs", math.Ceil(d.Seconds())) }
