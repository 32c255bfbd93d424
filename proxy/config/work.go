package config

import (
	"slices"
	"strings"
	"time"

	"rabbitonce/dedup"
)

func (c *Config) hasLongWork() bool {
	return slices.ContainsFunc(c.Queues, func(q Queue) bool { return q.Forward.LongWork() })
}

// Holder returns the identity that the process writes into its claims. It is normally random. With long work it stays
// the same across restarts, because jobs outlive the process. It then consists of the host name, which a pod, container
// or machine keeps, and SIDECAR_ADDR, which differs between the processes of one host.
func (c *Config) Holder() dedup.Holder {
	hasRandomPort := strings.HasSuffix(c.SidecarAddr, ":0")
	hasStableAddress := c.Hostname != "" && !hasRandomPort
	if c.hasLongWork() && hasStableAddress {
		return dedup.NamedHolder(c.Hostname + " " + c.SidecarAddr)
	}
	return dedup.NewHolder()
}

// warnOfUnclaimedWork warns of settings that send some messages without a claim. Those messages cannot become jobs.
func (c *Config) warnOfUnclaimedWork(q *Queue) {
	warn := func(setting, affected, remedy string) {
		c.warnf("%s with FORWARD_WORK_MAX: %s of queue %s are sent without Delivery-Report, "+
			"so they cannot become jobs. A service that answers 503 to them defers them until RETRY_MAX_AGE: set %s",
			setting, affected, q.Name, remedy)
	}

	switch {
	case q.Dedup.Mode == dedup.ModeObserve:
		warn("DEDUP_MODE=observe", "duplicates and messages without an ID", "DEDUP_MODE="+string(dedup.ModeEnforce))
	case q.Dedup.OnMissingID == dedup.MissingForward:
		warn("DEDUP_ON_MISSING_ID=forward", "messages without an ID", "DEDUP_ON_MISSING_ID=hash")
	}
}

// WorkQueueTTL is how long a message stays in a work queue without a consumer, before it returns to its source queue.
const WorkQueueTTL = 30 * time.Minute

// WorkQueueName is the name of the queue that keeps the messages of running jobs.
func WorkQueueName(queue string) string { return queue + ".work" }

// workHeadroom is extra prefetch for messages in the work queue that are neither running jobs nor retries of this
// replica: duplicates, jobs that wait for the table or a lookup, and the jobs of an absent replica.
const workHeadroom = 64

// WorkPrefetch returns the prefetch of the work queue, or 0 without long work.
func (q *Queue) WorkPrefetch() int {
	if !q.Forward.LongWork() {
		return 0
	}
	return min(2*q.Forward.WorkConcurrency+workHeadroom, maxPrefetch)
}

// validateWork returns the conflicts between long work (FORWARD_WORK_MAX) and the queue's other settings.
func (q *Queue) validateWork(consumedQueues Names) (problems errorList) {
	const maxWorkConcurrency = maxPrefetch / 2 // WorkPrefetch doubles it

	if q.Forward.WorkMax >= q.Retry.MaxAge {
		problems.addf("FORWARD_WORK_MAX: %v must be shorter than RETRY_MAX_AGE = %v: lower it, or raise RETRY_MAX_AGE",
			q.Forward.WorkMax, q.Retry.MaxAge)
	}
	silentJobEnd := q.Forward.Timeout + 2*q.Forward.Silence
	if q.Dedup.Retention <= silentJobEnd {
		problems.addf("DEDUP_RETENTION: %v must be longer than FORWARD_TIMEOUT + 2 x FORWARD_SILENCE = %v: "+
			"a record must outlive a silent job", q.Dedup.Retention, silentJobEnd)
	}
	if q.Forward.WorkConcurrency > maxWorkConcurrency {
		problems.addf("FORWARD_WORK_CONCURRENCY: %d is out of range: 1 to %d",
			q.Forward.WorkConcurrency, maxWorkConcurrency)
	}

	if q.Ordering.Enabled() {
		problems.addf("ORDERING: cannot be combined with FORWARD_WORK_MAX, because a job's message leaves its queue: " +
			"unset one of them")
	}
	if q.DeadLetterMode == DeadLetterByReject {
		problems.addf("DEADLETTER_MODE: reject cannot be combined with FORWARD_WORK_MAX, " +
			"because a job's message leaves its queue: set queue")
	}

	workQueue := WorkQueueName(q.Name)
	if slices.Contains(consumedQueues, workQueue) || q.DeadLetterQueue == workQueue {
		problems.addf("FORWARD_WORK_MAX: needs the queue %q for running jobs: "+
			"remove that name from QUEUES and DEADLETTER_QUEUE", workQueue)
	}
	return problems
}
