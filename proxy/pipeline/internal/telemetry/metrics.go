package telemetry

import (
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
	dto "github.com/prometheus/client_model/go"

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

const namespace = "rabbitonce"

// Registry registers the metrics of all queues. A message ID is never a label.
type Registry struct {
	Factory promauto.Factory

	registerer     prometheus.Registerer // may be nil
	families       map[string]*family
	labelPairs     map[[2]string]*dto.LabelPair // by name and value
	emptyHistogram *dto.Histogram
}

// NewRegistry returns a registry without metrics.
func NewRegistry(r prometheus.Registerer) *Registry {
	return &Registry{
		Factory: promauto.With(r), registerer: r, emptyHistogram: readBuckets(newBuckets()),
		families: map[string]*family{}, labelPairs: map[[2]string]*dto.LabelPair{},
	}
}

type queueMetrics struct {
	deliveries  map[message.Outcome]*counter
	duplicates  map[Duplicate]*counter
	deadLetters map[dedup.Reason]*counter
	sessionEnds map[broker.EndReason]*counter
	requests    map[forward.Outcome]*histogram
	missingID   *counter
	unrecorded  *counter
	endToEnd    *histogram
}

func (m *Registry) queue(name string, longWork bool) *queueMetrics {
	outcomes := slices.DeleteFunc(forward.Outcomes(), func(o forward.Outcome) bool { return o == forward.Accepted && !longWork })
	queue := prometheus.Labels{"queue": name}
	return &queueMetrics{
		deliveries: byLabel(name, "outcome", message.Outcomes(), m.counter, "deliveries_total", "Settled deliveries, by outcome."),
		duplicates: byLabel(name, "kind", Duplicates(), m.counter, "duplicates_total", "Duplicates, by the state of their record."),
		deadLetters: byLabel(name, "reason", dedup.Reasons(), m.counter, "dead_letters_total",
			"Dead letters that the broker confirmed, by reason."),
		sessionEnds: byLabel(name, "why", broker.EndReasons(), m.counter, "session_ends_total",
			"Times consuming ended or could not start, by reason."),
		requests:   byLabel(name, "outcome", outcomes, m.histogram, "request_seconds", "Duration of requests to the service, by outcome."),
		missingID:  m.counter("missing_id_total", "Deliveries in which DEDUP_ID_FROM found no ID.", queue),
		unrecorded: m.counter("unrecorded_total", "Successes that were acknowledged before they could be recorded.", queue),
		endToEnd:   m.histogram("end_to_end_seconds", "Time from a delivery's arrival to its recorded success.", queue),
	}
}

type labelValue interface {
	comparable
	String() string
}

// byLabel creates every series at the start, so that a rate includes the first event.
func byLabel[V labelValue, S any](
	queue, label string, values []V, add func(name, help string, labels prometheus.Labels) S, name, help string,
) map[V]S {
	all := make(map[V]S, len(values))
	for _, v := range values {
		all[v] = add(name, help, prometheus.Labels{"queue": queue, label: v.String()})
	}
	return all
}

// Gauge registers a gauge.
func (m *Registry) Gauge(name, help string, labels prometheus.Labels) prometheus.Gauge {
	g := prometheus.NewGauge(prometheus.GaugeOpts{})
	m.addSeries(name, help, labels, gauge{g})
	return g
}

// GaugeFunc registers a gauge that is computed for each scrape.
func (m *Registry) GaugeFunc(name, help string, labels prometheus.Labels, value func() float64) {
	m.addSeries(name, help, labels, computedGauge(value))
}

func (m *Registry) counter(name, help string, labels prometheus.Labels) *counter {
	c := &counter{created: m.emptyHistogram.GetCreatedTimestamp()}
	m.addSeries(name, help, labels, c)
	return c
}

func (m *Registry) histogram(name, help string, labels prometheus.Labels) *histogram {
	h := &histogram{empty: m.emptyHistogram}
	m.addSeries(name, help, labels, h)
	return h
}

// Counts returns the totals since the start.
func (j *Telemetry) Counts() status.Counts {
	m := j.metrics
	counts := status.Counts{
		status.TallyDone:       m.deliveries[message.Done].Load(),
		status.TallyDuplicates: m.deliveries[message.Duplicate].Load(),
		status.TallyDeferred:   m.requests[forward.Defer].count.Load() + j.others.deferred.Load(),
		status.TallyFailed:     m.requests[forward.Fail].count.Load() + j.others.failed.Load(),
		status.TallyUnknown:    m.requests[forward.Unknown].count.Load() + j.others.unknown.Load(),
		status.TallyUnrecorded: m.unrecorded.Load(),
	}
	for _, counter := range m.deadLetters {
		counts[status.TallyDeadLetters] += counter.Load()
	}
	return counts
}

// DeadLetterCounts returns the totals by reason.
func (j *Telemetry) DeadLetterCounts() map[string]uint64 {
	counts := map[string]uint64{}
	for reason, counter := range j.metrics.deadLetters {
		counts[reason.String()] = counter.Load()
	}
	return counts
}

// CountDuplicate counts a duplicate.
func (j *Telemetry) CountDuplicate(kind Duplicate) { j.metrics.duplicates[kind].Inc() }

// CountUnrecorded counts a success that was acked before it could be recorded.
func (j *Telemetry) CountUnrecorded() { j.metrics.unrecorded.Inc() }

// CountSessionEnd counts a session that ended or could not start.
func (j *Telemetry) CountSessionEnd(why broker.EndReason) { j.metrics.sessionEnds[why].Inc() }

// CountRequest counts a POST.
func (j *Telemetry) CountRequest(o forward.Outcome, took time.Duration) {
	j.metrics.requests[o].Observe(took.Seconds())
}

// CountSharedRequest counts a POST by the worst outcome of its messages, so that an alert sees a single unknown one.
func (j *Telemetry) CountSharedRequest(each []forward.Result, took time.Duration) {
	bestFirst := []forward.Outcome{forward.Done, forward.Defer, forward.Reject, forward.Fail, forward.Unknown, forward.Unreachable}
	worst := each[0].Outcome
	for _, res := range each[1:] {
		other := res.Outcome
		if slices.Index(bestFirst, other) > slices.Index(bestFirst, worst) {
			worst, other = other, worst
		}
		j.countOther(other)
	}
	j.CountRequest(worst, took)
}

func (j *Telemetry) countOther(o forward.Outcome) {
	switch o {
	case forward.Fail:
		j.others.failed.Add(1)
	case forward.Defer:
		j.others.deferred.Add(1)
	case forward.Unknown:
		j.others.unknown.Add(1)
	}
}
