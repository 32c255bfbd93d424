package faults

import (
	"fmt"
	"strings"
	"time"

	"rabbitonce/proxy/test/faults/check"
)

// Times are short, so that a run comes to every edge often. As with the derived defaults, lease and grace outlast the timeout.
// They cannot be left to those: a derived lease has at least 30 seconds, which no fault of a round would outlast.
const (
	timeout   = 2 * time.Second // FORWARD_TIMEOUT
	lease     = 3 * time.Second // DEDUP_LEASE
	retention = 48 * time.Hour
	grace     = 4 * time.Second // SHUTDOWN_GRACE
	// exhausted is RETRY_MAX_ATTEMPTS of the queue whose messages always fail. In the other queues no number of faults uses up
	// the attempts.
	exhausted = 4
	unlimited = 1000
)

// The queues. Each has a source queue, a dead-letter queue and a wait queue.
const (
	retryQueue   = "retry"
	deadQueue    = "deadletter"
	lookupQueue  = "lookup"
	exhaustQueue = "exhaust"
)

var queueNames = []string{retryQueue, deadQueue, lookupQueue, exhaustQueue}

// queueOf returns a queue's settings for the checker.
func queueOf(name string) check.Queue {
	q := check.Queue{Policy: check.Retry, Timeout: timeout, Lease: lease, MaxAttempts: unlimited}
	if hasJobs(name) {
		q.Silence = silence
	}
	switch strings.TrimPrefix(name, jobPrefix) {
	case deadQueue:
		q.Policy = check.DeadLetter
	case lookupQueue:
		q.Policy = check.Lookup
	case exhaustQueue:
		q.MaxAttempts = exhausted
	}
	return q
}

// ladder is RETRY_BACKOFF; its last step goes through a wait queue.
const (
	ladder = "100ms,500ms,2s"
	hold   = time.Second // RETRY_HOLD
)

// environment is that of a process called name, whose servers are at these addresses.
func environment(name, brokerURL, storeURL, serviceAddr string) map[string]string {
	env := map[string]string{
		"RABBITMQ_URL": brokerURL, "REDIS_URL": storeURL,
		"QUEUES":            fmt.Sprintf("%s,%s,%s,%s", retryQueue, deadQueue, lookupQueue, exhaustQueue),
		"RABBITMQ_USERNAME": brokerUser, "RABBITMQ_PASSWORD": brokerPassword, "REDIS_USERNAME": "default", "REDIS_PASSWORD": storePassword,
		"FORWARD_URL": "http://" + urlUser + ":" + urlPassword + "@" + serviceAddr + "/work", "FORWARD_HEADERS": processHeader + ": " + name + "\nX-Api-Key: " + apiKey,
		"FORWARD_TIMEOUT": timeout.String(), "FORWARD_CONCURRENCY": "12", "PREFETCH": "40",
		"DEDUP_LEASE": lease.String(), "DEDUP_RETENTION": retention.String(),
		"RETRY_BACKOFF": ladder, "RETRY_HOLD": hold.String(), "RETRY_MAX_ATTEMPTS": fmt.Sprint(unlimited), "SHUTDOWN_GRACE": grace.String(),
		"LOG_LEVEL": logLevel(name),
		// Under faults many messages fail in a row. The brake would pause for minutes here, and has its own tests.
		"FORWARD_BRAKE_AFTER": "0",
	}
	if !strings.HasPrefix(storeURL, "redis:") {
		env["DEDUP_STORE"], env["DEDUP_URL"], env["REDIS_URL"] = "sql", storeURL, ""
	}
	if strings.HasPrefix(name, "r1.") { // the others keep one core (process.UseOneCore), which exposes fewer races
		env["GOMAXPROCS"] = "4"
	}
	set := func(queue, setting, value string) { env["QUEUE_"+queue+"_"+setting] = value }
	set("LOOKUP", "FORWARD_LOOKUP_URL", "http://"+serviceAddr+"/done/{id}")
	set("EXHAUST", "RETRY_MAX_ATTEMPTS", fmt.Sprint(exhausted))

	for _, queue := range queueNames {
		if !keepsDefaults(queue) {
			namePolicy(env, queue)
		}
	}
	return env
}

// keepsDefaults reports whether a queue leaves it to the defaults what counts as a success, and what follows an unknown outcome.
func keepsDefaults(queue string) bool { return queueOf(queue).Policy == check.DeadLetter }

// namePolicy sets a queue's policy, and lets only 204 count.
func namePolicy(env map[string]string, queue string) {
	prefix := "QUEUE_" + strings.ToUpper(queue) + "_FORWARD_"

	env[prefix+"ON_UNKNOWN"] = string(queueOf(queue).Policy)
	env[prefix+"UNKNOWN_MAX"] = fmt.Sprint(unlimited)
	env[prefix+"STATUS_DONE"] = "204"
}

// jobEnvironment adds the queues with long work to environment.
func jobEnvironment(serviceAddr, sidecarAddr string) map[string]string {
	env := map[string]string{"QUEUES": strings.Join(mix{jobs: true}.queues(), ","), "SIDECAR_ADDR": sidecarAddr}
	for _, queue := range jobQueueNames {
		prefix, policy := "QUEUE_"+strings.ToUpper(queue)+"_FORWARD_", queueOf(queue).Policy
		env[prefix+"WORK_MAX"], env[prefix+"SILENCE"], env[prefix+"WORK_CONCURRENCY"] = "10m", silence.String(), "40"
		if !keepsDefaults(queue) {
			namePolicy(env, queue)
		}
		if policy == check.Lookup {
			env[prefix+"LOOKUP_URL"] = "http://" + serviceAddr + "/done/{id}"
		}
	}
	return env
}

const healthPath = "/health"

// healthEnvironment adds a health path to environment. The queue whose messages always fail gets none: an outage grants further
// attempts, and the checker wants the exact number.
func healthEnvironment(queues []string) map[string]string {
	env := map[string]string{}
	for _, queue := range queues {
		if queue == exhaustQueue {
			continue
		}

		prefix := "QUEUE_" + strings.ToUpper(queue) + "_FORWARD_"
		env[prefix+"HEALTH_PATH"] = healthPath
		env[prefix+"HEALTH_STATUS"] = "204"
	}
	return env
}

// logLevel has one process say all that there is to say.
func logLevel(name string) string {
	if strings.HasPrefix(name, "r2.") {
		return "debug"
	}
	return "warn"
}

// processHeader tells the service which process sent a request.
const processHeader = "X-Process"
