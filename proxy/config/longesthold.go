package config

import (
	"fmt"
	"time"
)

// graceBeyond is what a shutdown takes beyond the longest request: the last results are recorded and acknowledged.
const graceBeyond = 5 * time.Second

// warnOfShortGrace says once, for all queues, that a POST can outlast the shutdown. The defaults are so, since most requests take
// far less than FORWARD_TIMEOUT, and a pod has 30 seconds: a warning at each start would only teach people to read none.
func (c *Config) warnOfShortGrace(chosen bool) {
	var longest time.Duration
	for _, q := range c.Queues {
		longest = max(longest, q.Forward.Timeout)
	}
	if c.ShutdownGrace >= longest {
		return
	}
	said := &c.Notes
	if chosen {
		said = &c.Warnings
	}
	*said = append(*said, fmt.Sprintf(
		"SHUTDOWN_GRACE=%v is shorter than FORWARD_TIMEOUT=%v: a slow POST can be cut off at shutdown, which leaves its outcome unknown: set SHUTDOWN_GRACE=%v, or a shorter FORWARD_TIMEOUT",
		c.ShutdownGrace, longest, longest+graceBeyond))
}

// longestHold is how long a full prefetch may take: half of the 30 minutes after which RabbitMQ closes a channel whose
// deliveries are not acknowledged (consumer_timeout, https://www.rabbitmq.com/docs/consumers#acknowledgement-timeout).
const LongestHold = 15 * time.Minute

// fitPrefetch fills in the default prefetch and lowers it until all of it can be worked off within longestHold.
func (q *Queue) fitPrefetch() string {
	c := q.Forward.Concurrency
	if q.Prefetch == 0 {
		q.Prefetch = 4 * c
	}
	if c < 1 || q.Forward.Timeout <= 0 {
		return "" // refused elsewhere
	}
	limit, rule := max(c, c*int(LongestHold/q.Forward.Timeout)), "PREFETCH / FORWARD_CONCURRENCY x FORWARD_TIMEOUT"
	if perHold := q.Forward.Rate * LongestHold.Seconds(); perHold > 0 && perHold < float64(limit) {
		limit, rule = max(1, int(perHold)), "PREFETCH / FORWARD_RATE"
	}
	if q.Prefetch <= limit {
		return ""
	}
	note := fmt.Sprintf("PREFETCH of queue %s lowered from %d to %d: %s must stay within %v, or the broker takes deliveries back while they wait",
		q.Name, q.Prefetch, limit, rule, LongestHold)
	q.Prefetch = limit
	return note
}
