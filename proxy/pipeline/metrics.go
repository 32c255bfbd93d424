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
}

// NewMetrics registers the metrics that belong to no queue.
func NewMetrics(r prometheus.Registerer, version string) *Metrics {
	m := &Metrics{factory: promauto.With(r)}
	m.gauge("build_info", "Always 1; the label is the program's version.", prometheus.Labels{"version": version}).Set(1)
	m.StoreUp = m.gauge("store_up", "1 while the store answers.", nil)
	return m
}

type queueMetrics struct {
	deliveries  map[disposition]prometheus.Counter
	duplicates  map[duplicateKind]prometheus.Counter
	deadLetters map[dedup.Reason]prometheus.Counter
	sessionEnds map[broker.EndReason]prometheus.Counter
	requests    map[forward.Outcome]prometheus.Observer
	missingID   prometheus.Counter
	unrecorded  prometheus.Counter
	endToEnd    prometheus.Observer

	sessionUp, serviceUp, deadLettersUp, waitQueuesUp prometheus.Gauge
}

func (m *Metrics) queue(name string, longWork bool) *queueMetrics {
	outcomes := slices.DeleteFunc(forward.Outcomes(), func(o forward.Outcome) bool { return o == forward.Accepted && !longWork })
	queue := prometheus.Labels{"queue": name}
	seconds := []float64{.0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10, 30, 60, 120}
	counter := func(name, help string, labels ...string) *prometheus.CounterVec {
		return m.factory.NewCounterVec(prometheus.CounterOpts{Namespace: namespace, Name: name, Help: help, ConstLabels: queue}, labels)
	}
	histogram := func(name, help string, labels ...string) *prometheus.HistogramVec {
		opts := prometheus.HistogramOpts{Namespace: namespace, Name: name, Help: help, ConstLabels: queue, Buckets: seconds}
		return m.factory.NewHistogramVec(opts, labels)
	}
	return &queueMetrics{
		deliveries:    byLabel(Dispositions(), counter("deliveries_total", "Settled deliveries, by outcome.", "outcome")),
		duplicates:    byLabel(Duplicates(), counter("duplicates_total", "Duplicates, by the state of their record.", "kind")),
		deadLetters:   byLabel(dedup.Reasons(), counter("dead_letters_total", "Dead letters that the broker confirmed, by reason.", "reason")),
		sessionEnds:   byLabel(broker.EndReasons(), counter("session_ends_total", "Times consuming ended or could not start, by reason.", "why")),
		requests:      byLabel(outcomes, histogram("request_seconds", "Duration of requests to the service, by outcome.", "outcome")),
		missingID:     counter("missing_id_total", "Deliveries in which DEDUP_ID_FROM found no ID.").WithLabelValues(),
		unrecorded:    counter("unrecorded_total", "Successes that were acknowledged before they could be recorded.").WithLabelValues(),
		endToEnd:      histogram("end_to_end_seconds", "Time from a delivery's arrival to its recorded success.").WithLabelValues(),
		sessionUp:     m.gauge("session_up", "1 while the queue is being consumed.", queue),
		serviceUp:     m.gauge("service_up", "1 while the queue's service answers.", queue),
		deadLettersUp: m.gauge("dead_letter_publishing_up", "0 while a dead letter cannot be published.", queue),
		waitQueuesUp:  m.gauge("wait_queue_publishing_up", "0 while a message cannot be moved to a wait queue.", queue),
	}
}

type labelValue interface {
	comparable
	String() string
}

// byLabel creates every series at the start, so that a rate includes the first event.
func byLabel[V labelValue, M any](values []V, vec interface{ WithLabelValues(...string) M }) map[V]M {
	series := map[V]M{}
	for _, v := range values {
		series[v] = vec.WithLabelValues(v.String())
	}
	return series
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
	m.factory.NewGaugeFunc(prometheus.GaugeOpts{Namespace: namespace, Name: name, Help: help, ConstLabels: labels}, value)
}

func (m *queueMetrics) counts() status.Counts {
	counts := status.Counts{
		status.TallyDone:       readCount(m.deliveries[dispositionDone]),
		status.TallyDuplicates: readCount(m.deliveries[dispositionDuplicate]),
		status.TallyDeferred:   readCount(m.requests[forward.Defer]),
		status.TallyFailed:     readCount(m.requests[forward.Fail]),
		status.TallyUnknown:    readCount(m.requests[forward.Unknown]),
		status.TallyUnrecorded: readCount(m.unrecorded),
	}
	for _, counter := range m.deadLetters {
		counts[status.TallyDeadLetters] += readCount(counter)
	}
	return counts
}

// readCount returns the value of a counter or the sample count of a histogram. The library has no getter for them.
func readCount(metric any) uint64 {
	var value dto.Metric
	if m, ok := metric.(prometheus.Metric); !ok || m.Write(&value) != nil {
		return 0
	}
	return uint64(value.GetCounter().GetValue()) + value.GetHistogram().GetSampleCount()
}
