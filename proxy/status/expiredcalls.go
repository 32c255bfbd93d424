package status

import "time"

// callsExpire returns a notice for a while after a call was left unsent because of its expiration.
func callsExpire(s *Snapshot) *Notice {
	const shownFor = 15 * time.Minute

	if s.LastExpiredCall == nil || time.Since(*s.LastExpiredCall) > shownFor {
		return nil
	}

	return &Notice{
		What:      "calls have expired before they could be sent",
		Meanwhile: "A message with reply_to that waits for longer than its expiration is not sent, and its caller gets no reply.",
		Remedy:    "If the service has idle workers, raise FORWARD_CONCURRENCY or add replicas. Otherwise add workers first.",
		Said:      "the last at " + Clock(*s.LastExpiredCall),
	}
}
