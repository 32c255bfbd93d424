package unknown

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"rabbitonce/proxy/output"
)

// margin is how far the lease must exceed FORWARD_TIMEOUT.
const margin = 5 * time.Second

// RaiseOtherLimits follows the advice to raise FORWARD_TIMEOUT. The grace and the lease follow that timeout unless they are set.
const RaiseOtherLimits = "Keep any proxy's timeout five seconds above that, " +
	"and also SHUTDOWN_GRACE and DEDUP_LEASE if you have set them. Let the supervisor wait for the longer shutdown."

// Load is what the queues of one replica can send to one address at once.
type Load struct {
	Queues   int
	Requests int
}

// Add counts a queue with this FORWARD_CONCURRENCY.
func (l *Load) Add(concurrency int) {
	l.Queues++
	l.Requests += concurrency
}

// Settings are those of a queue on which the advice depends.
type Settings struct {
	Timeout time.Duration
	Lease   time.Duration
	Grace   time.Duration // SHUTDOWN_GRACE
	Load    Load          // of the service's address

	For500 string // the advice for Status500, as sentences without the last period
}

// Advice returns the remedies for some causes, as sentences. It gives each remedy once, and none for a zero cause.
func (s Settings) Advice(causes ...Cause) string {
	var remedies []string
	for _, cause := range slices.Sorted(slices.Values(causes)) {
		for _, remedy := range s.remediesFor(cause) {
			if !slices.Contains(remedies, remedy) {
				remedies = append(remedies, remedy)
			}
		}
	}
	return strings.Join(remedies, " ")
}

func (s Settings) remediesFor(cause Cause) []string {
	switch cause {
	case Timeout:
		// A line in front of too few workers looks the same as requests that hang, so only the operator can tell.
		return []string{
			s.workersAdvice(),
			"If requests time out even so, set FORWARD_TIMEOUT above the longest work or lock, " +
				"or to 1.5 times a limit of the service that rolls requests back. " + RaiseOtherLimits,
		}
	case LostLease:
		return []string{s.leaseAdvice()}
	case Connection:
		return []string{s.connectionAdvice()}
	case SlowConnection:
		return []string{s.connectionAdvice(), s.workersAdvice()}
	case Answer:
		return []string{"Read in the service's log why its answer does not confirm the work."}
	case Status500:
		return []string{"The service answers 500, which can follow saved work. " + s.For500 + "."}
	case Crash:
		return []string{"Find out why a replica was killed or lost the store. " +
			"At a shutdown, its supervisor must wait longer than SHUTDOWN_GRACE (" + seconds(s.Grace) + ")."}
	case SilentJob:
		return []string{"Look in the service's log for a crash. A job must report within FORWARD_SILENCE, and end within FORWARD_WORK_MAX."}
	default:
		return nil
	}
}

func (s Settings) workersAdvice() string {
	return fmt.Sprintf("Compare the service's workers with the requests of all replicas: this one sends up to %s at once, from %s. "+
		"With fewer workers, requests wait inside the service, time out there, and still run: add workers, "+
		"or lower FORWARD_CONCURRENCY to the workers divided by the queues and replicas, but not below 1.",
		output.Plural(s.Load.Requests, "request"), output.Plural(s.Load.Queues, "queue"))
}

func (s Settings) connectionAdvice() string {
	return "If requests break off after a fixed time, find the proxy or load balancer with that timeout, " +
		"and raise it above FORWARD_TIMEOUT (" + seconds(s.Timeout) + "). " +
		"Otherwise look in the service's log for a crash, a time limit of its own, or a restart without a drain."
}

func (s Settings) leaseAdvice() string {
	needed := s.Timeout + margin
	if s.Lease >= needed {
		return "DEDUP_LEASE is long enough: check whether the store has lost records, as in a failover, or this process was suspended."
	}

	return "Set DEDUP_LEASE=" + seconds(needed) + ", so that requests outlast a silent store, " +
		"unless the handler rolls back when its connection closes."
}

// seconds formats a duration as the value of a setting, rounded up.
func seconds(d time.Duration) string { return fmt.Sprintf("%.0fs", math.Ceil(d.Seconds())) }
