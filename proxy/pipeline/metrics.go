package pipeline

import (
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
	dto "github.com/prometheus/client_model/go"

	"rabbitonce/dedup"
	"rabbitonce/forward"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/status"
)

// disposition is how a delivery left this process. It is a log value and a metric label.
type disposition uint8

const (
	dispositionDone       disposition = iota // processed, recorded, acked
	dispositionUnrecorded                    // processed and acked, but not recorded in time
	dispositionDuplicate                     // already done: acked without a POST
	dispositionDead                          // dead-lettered
	dispositionDelayed                       // moved to a wait queue, acked
	dispositionReturned                      // requeued, or its session ended
)

// Dispositions lists the values of the label outcome of deliveries_total.
func Dispositions() []disposition {
	return []disposition{dispositionDone, dispositionUnrecorded, dispositionDuplicate, dispositionDead, dispositionDelayed, dispositionReturned}
}

func (d disposition) String() string {
	return [...]string{"done", "unrecorded", "duplicate", "dead_letter", "parked", "returned"}[d]
}

// duplicateKind is the state in which a duplicate found its record.
type duplicateKind string

const (
	duplicateDone     duplicateKind = "done"
	duplicateBusy     duplicateKind = "busy"
	duplicateWaiting  duplicateKind = "waiting"
	duplicateDead     duplicateKind = "dead"
	duplicateConflict duplicateKind = "conflict"
)

// Duplicates lists the values of the label kind of duplicates_total.
func Duplicates() []duplicateKind {
	return []duplicateKind{duplicateDone, duplicateBusy, duplicateWaiting, duplicateDead, duplicateConflict}
}

func (k duplicateKind) String() string { return string(k) }

const namespace = "rabbitonce"

// Metrics registers the metrics of all queues. A message ID is never a label.
type Metrics struct {
	StoreUp prometheus.Gauge
	factory promauto.Factory

	registerer     prometheus.Registerer // may be nil
	families       map[string]*family
	labelPairs     map[[2]string]*dto.LabelPair // by name and value
	emptyHistogram *dto.Histogram
}

// NewMetrics registers the metrics that belong to no queue.
func NewMetrics(r prometheus.Registerer, version string) *Metrics {
	m := &Metrics{
		factory: promauto.With(r), registerer: r, emptyHistogram: readBuckets(newBuckets()),
		families: map[string]*family{}, labelPairs: map[[2]string]*dto.LabelPair{},
	}
	m.gauge("build_info", "Always 1; the label is the program's version.", prometheus.Labels{"version": version}).Set(1)
	m.StoreUp = m.gauge("store_up", "1 while the store answers.", nil)
	return m
}

type queueMetrics struct {
	deliveries  map[disposition]*counter
	duplicates  map[duplicateKind]*counter
	deadLetters map[dedup.Reason]*counter
	sessionEnds map[broker.EndReason]*counter
	requests    map[forward.Outcome]*histogram
	missingID   *counter
	unrecorded  *counter
	endToEnd    *histogram

	sessionUp, serviceUp, deadLettersUp, waitQueuesUp, memoryUp prometheus.Gauge
}

func (m *Metrics) queue(name string, longWork bool) *queueMetrics {
	outcomes := slices.DeleteFunc(forward.Outcomes(), func(o forward.Outcome) bool { return o == forward.Accepted && !longWork })
	queue := prometheus.Labels{"queue": name}
	return &queueMetrics{
		deliveries: byLabel(name, "outcome", Dispositions(), m.counter, "deliveries_total", "Settled deliveries, by outcome."),
		duplicates: byLabel(name, "kind", Duplicates(), m.counter, "duplicates_total", "Duplicates, by the state of their record."),
		deadLetters: byLabel(name, "reason", dedup.Reasons(), m.counter, "dead_letters_total",
			"Dead letters that the broker confirmed, by reason."),
		sessionEnds: byLabel(name, "why", broker.EndReasons(), m.counter, "session_ends_total",
			"Times consuming ended or could not start, by reason."),
		requests:      byLabel(name, "outcome", outcomes, m.histogram, "request_seconds", "Duration of requests to the service, by outcome."),
		missingID:     m.counter("missing_id_total", "Deliveries in which DEDUP_ID_FROM found no ID.", queue),
		unrecorded:    m.counter("unrecorded_total", "Successes that were acknowledged before they could be recorded.", queue),
		endToEnd:      m.histogram("end_to_end_seconds", "Time from a delivery's arrival to its recorded success.", queue),
		sessionUp:     m.gauge("session_up", "1 while the queue is being consumed.", queue),
		serviceUp:     m.gauge("service_up", "1 while the queue's service answers.", queue),
		deadLettersUp: m.gauge("dead_letter_publishing_up", "0 while a dead letter cannot be published.", queue),
		waitQueuesUp:  m.gauge("wait_queue_publishing_up", "0 while a message cannot be moved to a wait queue.", queue),
		memoryUp:      m.gauge("memory_up", "0 while a large message waits for memory.", queue),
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

func (q *Queue) registerStatusMetrics(m *Metrics) {
	queue := prometheus.Labels{"queue": q.cfg.Name}
	m.gaugeFunc("posts_in_flight", "Requests to the service in flight.", queue, func() float64 { return float64(len(q.Requests().List())) })
	m.gaugeFunc("waiting", "Deliveries held without a request in flight.", queue, func() float64 { return float64(q.delayer.waiting.Load()) })
	m.gaugeFunc("set_aside", "Messages that are too large for the memory limit or for a dead letter.", queue, func() float64 {
		return float64(q.deadLetters.oversized.count())
	})
	m.gaugeFunc("unclaimable", "Messages whose keys in the store hold another program's data.", queue, func() float64 {
		_, unclaimable := q.journal.failures.due(time.Now())
		return float64(unclaimable)
	})
}

// Forecast registers the estimate of the memory that a queue's records will need.
func (m *Metrics) Forecast(queue string, bytes func() float64) {
	const help = "Bytes that the queue's records will take up in the store at the rate of the last 15 minutes."
	m.gaugeFunc("store_forecast_bytes", help, prometheus.Labels{"queue": queue}, bytes)
}

func (m *Metrics) gauge(name, help string, labels prometheus.Labels) prometheus.Gauge {
	return m.factory.NewGauge(prometheus.GaugeOpts{Namespace: namespace, Name: name, Help: help, ConstLabels: labels})
}

func (m *Metrics) gaugeFunc(name, help string, labels prometheus.Labels, value func() float64) {
	m.addSeries(name, help, labels, computedGauge(value))
}

func (m *Metrics) counter(name, help string, labels prometheus.Labels) *counter {
	c := &counter{created: m.emptyHistogram.GetCreatedTimestamp()}
	m.addSeries(name, help, labels, c)
	return c
}

func (m *Metrics) histogram(name, help string, labels prometheus.Labels) *histogram {
	h := &histogram{empty: m.emptyHistogram}
	m.addSeries(name, help, labels, h)
	return h
}

func (m *queueMetrics) counts() status.Counts {
	counts := status.Counts{
		status.TallyDone:       m.deliveries[dispositionDone].Load(),
		status.TallyDuplicates: m.deliveries[dispositionDuplicate].Load(),
		status.TallyDeferred:   m.requests[forward.Defer].count.Load(),
		status.TallyFailed:     m.requests[forward.Fail].count.Load(),
		status.TallyUnknown:    m.requests[forward.Unknown].count.Load(),
		status.TallyUnrecorded: m.unrecorded.Load(),
	}
	for _, counter := range m.deadLetters {
		counts[status.TallyDeadLetters] += counter.Load()
	}
	return counts
}
