package telemetry

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"rabbitonce/dedup"
	"rabbitonce/forward"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/pipeline/internal/message"
	"rabbitonce/proxy/status"
)

// Duplicate is the state in which a duplicate found its record.
type Duplicate string

// The kinds of duplicates.
const (
	DuplicateDone     Duplicate = "done"
	DuplicateBusy     Duplicate = "busy"
	DuplicateWaiting  Duplicate = "waiting"
	DuplicateDead     Duplicate = "dead"
	DuplicateConflict Duplicate = "conflict"
)

// Duplicates lists all kinds.
func Duplicates() []Duplicate {
	return []Duplicate{DuplicateDone, DuplicateBusy, DuplicateWaiting, DuplicateDead, DuplicateConflict}
}

func (k Duplicate) String() string { return string(k) }

// queueMetrics holds the series of one queue.
type queueMetrics struct {
	deliveries  map[message.Outcome]*counter
	duplicates  map[Duplicate]*counter
	deadLetters map[dedup.Reason]*counter
	sessionEnds []*counter // by broker.EndReason
	requests    map[forward.Outcome]*histogram
	missingID   *counter
	unrecorded  *counter
	lateClaims  *counter
	givenUp     *counter
	expired     *counter
	takeovers   *counter
	endToEnd    *histogram
}

// newQueueMetrics registers the series of a queue. Only a queue with long work has the request outcome "accepted".
func newQueueMetrics(r *Registry, queue string, longWork bool) *queueMetrics {
	requestOutcomes := forward.Outcomes()
	if !longWork {
		requestOutcomes = slices.DeleteFunc(requestOutcomes, func(o forward.Outcome) bool { return o == forward.Accepted })
	}

	sessionEnds := make([]*counter, len(broker.EndReasons()))
	for _, why := range broker.EndReasons() {
		sessionEnds[why] = r.newCounter("session_ends_total", "Times consuming ended or could not start, by reason.",
			prometheus.Labels{"queue": queue, "why": why.String()})
	}

	labels := prometheus.Labels{"queue": queue}
	return &queueMetrics{
		deliveries: seriesByLabel(queue, "outcome", message.Outcomes(), r.newCounter,
			"deliveries_total", "Settled deliveries, by outcome."),
		duplicates: seriesByLabel(queue, "kind", Duplicates(), r.newCounter,
			"duplicates_total", "Duplicates, by the state of their record."),
		deadLetters: seriesByLabel(queue, "reason", dedup.Reasons(), r.newCounter,
			"dead_letters_total", "Dead letters that the broker confirmed, by reason."),
		sessionEnds: sessionEnds,
		requests: seriesByLabel(queue, "outcome", requestOutcomes, r.newHistogram,
			"request_seconds", "Duration of requests to the service, by outcome."),

		lateClaims: r.newCounter("late_claims_total", "Claims on a slow store that were too old or missed their batch.", labels),
		missingID:  r.newCounter("missing_id_total", "Deliveries in which DEDUP_ID_FROM found no ID.", labels),
		unrecorded: r.newCounter("unrecorded_total", "Successes that were acknowledged before they could be recorded.", labels),
		givenUp:    r.newCounter("copies_given_up_total", "Begun messages that may have expired without a copy.", labels),
		expired:    r.newCounter("expired_calls_total", "Calls that were requeued unsent, after their expiration.", labels),
		takeovers:  r.newCounter("takeovers_total", "Unknown outcomes of claims that expired, as after a crash.", labels),
		endToEnd:   r.newHistogram("end_to_end_seconds", "Time from a delivery's arrival to its recorded success.", labels),
	}
}

// labelValue is an enum whose names are the values of a label.
type labelValue interface {
	comparable
	String() string
}

// seriesByLabel creates one series of a queue's metric for each value of a label. All series exist from the start, so
// that a rate includes the first event.
func seriesByLabel[Value labelValue, Series any](
	queue, label string,
	values []Value,
	newSeries func(name, help string, labels prometheus.Labels) Series,
	name, help string,
) map[Value]Series {
	byValue := make(map[Value]Series, len(values))
	for _, value := range values {
		byValue[value] = newSeries(name, help, prometheus.Labels{"queue": queue, label: value.String()})
	}
	return byValue
}

// CountLateClaim counts a claim that has to be made again because the store is slow.
func (t *Telemetry) CountLateClaim() { t.metrics.lateClaims.Inc() }

// Counts returns the queue's totals since the process started.
func (t *Telemetry) Counts() status.Counts {
	m := t.metrics
	counts := status.Counts{
		status.TallyDone:       m.deliveries[message.Done].Load(),
		status.TallyDuplicates: m.deliveries[message.Duplicate].Load(),
		status.TallyDeferred:   m.requests[forward.Defer].count.Load() + t.extraOutcomes.deferred.Load(),
		status.TallyFailed:     m.requests[forward.Fail].count.Load() + t.extraOutcomes.failed.Load(),
		status.TallyUnknown:    m.requests[forward.Unknown].count.Load() + t.extraOutcomes.unknown.Load(),
		status.TallyUnrecorded: m.unrecorded.Load(),
	}

	for _, counter := range m.deadLetters {
		counts[status.TallyDeadLetters] += counter.Load()
	}
	return counts
}

// Deliveries returns how many deliveries have had one of these outcomes since the process started.
func (t *Telemetry) Deliveries(outcomes ...message.Outcome) (total uint64) {
	for _, outcome := range outcomes {
		total += t.metrics.deliveries[outcome].Load()
	}
	return total
}

// DeadLetterCounts returns the number of dead letters since the process started, by reason.
func (t *Telemetry) DeadLetterCounts() map[string]uint64 {
	counts := map[string]uint64{}
	for reason, counter := range t.metrics.deadLetters {
		counts[reason.String()] = counter.Load()
	}
	return counts
}

// CountDuplicate counts a duplicate.
func (t *Telemetry) CountDuplicate(kind Duplicate) { t.metrics.duplicates[kind].Inc() }

// CountUnrecorded counts a success that was acked before it could be recorded.
func (t *Telemetry) CountUnrecorded() { t.metrics.unrecorded.Inc() }

// CountCopyGivenUp counts a begun message that may expire, and of which the broker has no copy.
func (t *Telemetry) CountCopyGivenUp() { t.metrics.givenUp.Inc() }

// CountSessionEnd counts a session that ended or could not start.
func (t *Telemetry) CountSessionEnd(why broker.EndReason) { t.metrics.sessionEnds[why].Inc() }

// CountRequest records the outcome and duration of a request to the service.
func (t *Telemetry) CountRequest(outcome forward.Outcome, took time.Duration) {
	t.metrics.requests[outcome].Observe(took.Seconds())
}

// CountBatchRequest records the request of a batch under the worst outcome of its messages, so that even a single
// unknown outcome triggers an alert. The outcomes of the other messages only add to the totals of Counts.
func (t *Telemetry) CountBatchRequest(results []forward.Result, took time.Duration) {
	worst := results[0].Outcome
	for _, res := range results[1:] {
		if severity(res.Outcome) > severity(worst) {
			t.extraOutcomes.count(worst) // no longer the worst, so CountRequest will not count it
			worst = res.Outcome
		} else {
			t.extraOutcomes.count(res.Outcome)
		}
	}

	t.CountRequest(worst, took)
}

// severity ranks an outcome. A higher number is worse.
func severity(outcome forward.Outcome) int {
	bestFirst := []forward.Outcome{
		forward.Done, forward.Defer, forward.Reject, forward.Fail, forward.Unknown, forward.Unreachable,
	}
	return slices.Index(bestFirst, outcome)
}

// extraOutcomes counts the outcomes that the request histogram lacks: those of jobs and of expired claims, and all but
// the worst of a batch.
type extraOutcomes struct {
	failed   atomic.Uint64
	deferred atomic.Uint64
	unknown  atomic.Uint64
}

// count adds an outcome to its total. It ignores the outcomes that have no total here.
func (e *extraOutcomes) count(outcome forward.Outcome) {
	switch outcome {
	case forward.Fail:
		e.failed.Add(1)
	case forward.Defer:
		e.deferred.Add(1)
	case forward.Unknown:
		e.unknown.Add(1)
	}
}
