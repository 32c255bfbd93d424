package config

import (
	"time"

	"rabbitonce/forward"
)

// rabbitonce must not cut off a request that FORWARD_TIMEOUT allows, because its outcome would be unknown. So the defaults of
// DEDUP_LEASE and SHUTDOWN_GRACE follow that timeout. Those in the tags are their least values.

// settleTime is what a request needs after its timeout, to record and acknowledge its result.
const settleTime = 5 * time.Second

// deriveLease lets the default lease outlast a request while the store is down. Under retry it stays short: a request
// that is cut off is simply sent again, and a short lease ends the wait after a crash sooner.
func (e *environment) deriveLease(q *Queue) {
	_, isSet := e.Lookup("DEDUP_LEASE")
	if isSet || q.Forward.OnUnknown == forward.UnknownRetry {
		return
	}

	// A record must outlive the last retry and its lease, and a derived value must not make the start fail.
	longestValid := q.Dedup.Retention - q.Retry.MaxAge - q.Retry.Backoff.longestStep() - time.Second

	wanted := min(q.Forward.Timeout+settleTime, longestValid)
	q.Dedup.Lease = max(q.Dedup.Lease, wanted)
}

// deriveShutdownGrace lets the default grace cover the requests of all queues, and warns if the operator's value does not.
func (c *Config) deriveShutdownGrace(env *environment) {
	var longestTimeout time.Duration
	for _, q := range c.Queues {
		longestTimeout = max(longestTimeout, q.Forward.Timeout)
	}

	_, isSet := env.Lookup("SHUTDOWN_GRACE")
	if !isSet {
		c.ShutdownGrace = max(c.ShutdownGrace, longestTimeout+settleTime)
		c.DerivesGrace = true
		return
	}

	isInvalid := env.hasInvalid("FORWARD_TIMEOUT") // its default is not what was meant
	if !isInvalid && c.ShutdownGrace < longestTimeout {
		c.warnf("SHUTDOWN_GRACE=%v is shorter than FORWARD_TIMEOUT=%v: "+
			"a slow POST can be cut off at shutdown, which leaves its outcome unknown: "+
			"set SHUTDOWN_GRACE=%v, or a shorter FORWARD_TIMEOUT",
			c.ShutdownGrace, longestTimeout, longestTimeout+settleTime)
	}
}
