package telemetry

import (
	"slices"
	"sync/atomic"
	"time"

	"rabbitonce/forward"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/pipeline/message"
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

// CountLateClaim counts a claim that has to be made again because the store is slow.
func (t *Telemetry) CountLateClaim() { t.metrics.lateClaims.Inc() }

// Counts returns the queue's totals since the process started.
func (t *Telemetry) Counts() status.Counts {
	m := t.metrics
	counts := status.Counts{
		status.TallyDone:       m.deliveries[message.Done].value(),
		status.TallyDuplicates: m.deliveries[message.Duplicate].value(),
		status.TallyDeferred:   t.outcomes.deferred.Load(),
		status.TallyFailed:     t.outcomes.failed.Load(),
		status.TallyUnknown:    t.outcomes.unknown.Load() + m.takeovers.value(),
		status.TallyUnrecorded: m.unrecorded.value(),
	}

	for _, counter := range m.deadLetters {
		counts[status.TallyDeadLetters] += counter.value()
	}
	return counts
}

// Deliveries returns how many deliveries have had one of these outcomes since the process started.
func (t *Telemetry) Deliveries(outcomes ...message.Outcome) (total uint64) {
	for _, outcome := range outcomes {
		total += t.metrics.deliveries[outcome].value()
	}
	return total
}

// deadLetterCounts returns the number of dead letters since the process started, by reason.
func (t *Telemetry) deadLetterCounts() map[string]uint64 {
	counts := make(map[string]uint64, len(t.metrics.deadLetters))
	for reason, counter := range t.metrics.deadLetters {
		counts[reason.String()] = counter.value()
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
	t.outcomes.count(outcome)

	if outcome == forward.Fail || outcome == forward.Unknown {
		t.slotTime.Add(int64(took))
		t.slotFailures.Add(1)
	}
}

// CountBatchRequest records the request of a batch under the worst outcome of its messages, so that even a single
// unknown outcome triggers an alert. The outcomes of the other messages only add to the totals of Counts.
func (t *Telemetry) CountBatchRequest(results []forward.Result, took time.Duration) {
	worst := results[0].Outcome
	for _, res := range results[1:] {
		if severity(res.Outcome) > severity(worst) {
			t.outcomes.count(worst) // no longer the worst, so CountRequest will not count it
			worst = res.Outcome
		} else {
			t.outcomes.count(res.Outcome)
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

// outcomeTotals counts outcomes by message. Unlike the request histogram, it includes those of jobs, and of every
// message of a batch.
type outcomeTotals struct {
	failed   atomic.Uint64
	deferred atomic.Uint64
	unknown  atomic.Uint64
}

// count adds an outcome to its total. It ignores the outcomes that have no total here.
func (o *outcomeTotals) count(outcome forward.Outcome) {
	switch outcome {
	case forward.Fail:
		o.failed.Add(1)
	case forward.Defer:
		o.deferred.Add(1)
	case forward.Unknown:
		o.unknown.Add(1)
	}
}
