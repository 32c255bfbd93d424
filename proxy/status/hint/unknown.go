package hint

import (
	"fmt"
	"math"
	"net/http"
	"slices"
	"strings"
	"time"

	"rabbitonce/proxy/output"
	"rabbitonce/proxy/status/unknown"
)

// RaiseOtherLimits follows the advice to raise FORWARD_TIMEOUT. The grace and the lease follow that timeout unless they are set.
const RaiseOtherLimits = "Keep any proxy's timeout five seconds above that, " +
	"and also SHUTDOWN_GRACE and DEDUP_LEASE if you have set them. Let the supervisor wait for the longer shutdown."

// Load is what the queues of one replica can send to one address at once.
type Load struct {
	Queues   int
	Requests int
}

// With returns the load with one more queue, of this FORWARD_CONCURRENCY.
func (l Load) With(concurrency int) Load {
	return Load{Queues: l.Queues + 1, Requests: l.Requests + concurrency}
}

// ForUnknown says how to prevent unknown outcomes with these causes, as sentences. It returns "" if all causes are zero.
func (s Setup) ForUnknown(causes ...unknown.Cause) string {
	has := func(cause unknown.Cause) bool { return slices.Contains(causes, cause) }
	neededLease := s.Timeout + 5*time.Second

	// A line in front of too few workers looks the same as requests that hang, so only the operator can tell.
	compareWorkers := fmt.Sprintf("Compare the service's workers with the requests of all replicas: "+
		"this one sends up to %s at once, from %s. "+
		"With fewer workers, requests wait inside the service, time out there, and still run: add workers, "+
		"or lower FORWARD_CONCURRENCY to the workers divided by the queues and replicas, but not below 1.",
		output.Plural(s.Load.Requests, "request"), output.Plural(s.Load.Queues, "queue"))

	return all([]row{
		{has(unknown.Timeout), compareWorkers},
		{has(unknown.Timeout), "If requests time out even so, set FORWARD_TIMEOUT above the longest work or lock, " +
			"or to 1.5 times a limit of the service that rolls requests back. " + RaiseOtherLimits},

		{has(unknown.LostLease) && s.Lease >= neededLease, "DEDUP_LEASE is long enough: " +
			"check whether the store has lost records, as in a failover, or this process was suspended."},
		{has(unknown.LostLease) && s.Lease < neededLease, "Set DEDUP_LEASE=" + seconds(neededLease) +
			", so that requests outlast a silent store, unless the handler rolls back when its connection closes."},

		{slices.ContainsFunc(causes, unknown.Cause.IsConnection), "If requests break off after a fixed time, " +
			"find the proxy or load balancer with that timeout, and raise it above FORWARD_TIMEOUT (" + seconds(s.Timeout) + "). " +
			"Otherwise look in the service's log for a crash, a time limit of its own, or a restart without a drain."},
		{has(unknown.SlowConnection) && !has(unknown.Timeout), compareWorkers},

		{has(unknown.Answer), "Read in the service's log why its answer does not confirm the work."},
		{has(unknown.Status500), "The service answers 500, which can follow saved work. " +
			s.forServerError(http.StatusInternalServerError) + "."},
		{has(unknown.Crash), "Find out why a replica was killed or lost the store. " +
			"At a shutdown, its supervisor must wait longer than SHUTDOWN_GRACE (" + seconds(s.Grace) + ")."},
		{has(unknown.SilentJob), "Look in the service's log for a crash. " +
			"A job must report within FORWARD_SILENCE, and end within FORWARD_WORK_MAX."},
	})
}

// all joins the sentences of the rows that have their signs.
func all(rows []row) string {
	var sentences []string
	for _, row := range rows {
		if row.hasSign {
			sentences = append(sentences, row.sentence)
		}
	}
	return strings.Join(sentences, " ")
}

// seconds formats a duration as the value of a setting, rounded up.
func seconds(d time.Duration) string { return fmt.Sprintf("%.0fs", math.Ceil(d.Seconds())) }
