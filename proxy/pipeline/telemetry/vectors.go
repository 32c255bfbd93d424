package telemetry

import (
	"slices"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"rabbitonce/dedup"
	"rabbitonce/forward"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/pipeline/message"
)

// Vectors are the counters and histograms of all queues. A message ID is never a label.
type Vectors struct {
	deliveries  *prometheus.CounterVec
	duplicates  *prometheus.CounterVec
	deadLetters *prometheus.CounterVec
	sessionEnds *prometheus.CounterVec
	missingID   *prometheus.CounterVec
	unrecorded  *prometheus.CounterVec
	lateClaims  *prometheus.CounterVec
	givenUp     *prometheus.CounterVec
	expired     *prometheus.CounterVec
	takeovers   *prometheus.CounterVec
	requests    *prometheus.HistogramVec
	endToEnd    *prometheus.HistogramVec
}

// NewVectors registers the vectors. [New] adds the series of a queue.
func NewVectors(factory promauto.Factory) *Vectors {
	const namespace = "rabbitonce"
	seconds := []float64{.0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10, 30, 60, 120}

	counter := func(name, help string, labels ...string) *prometheus.CounterVec {
		return factory.NewCounterVec(prometheus.CounterOpts{Namespace: namespace, Name: name, Help: help}, labels)
	}
	histogram := func(name, help string, labels ...string) *prometheus.HistogramVec {
		return factory.NewHistogramVec(prometheus.HistogramOpts{Namespace: namespace, Name: name, Help: help, Buckets: seconds}, labels)
	}

	return &Vectors{
		deliveries:  counter("deliveries_total", "Settled deliveries, by outcome.", "queue", "outcome"),
		duplicates:  counter("duplicates_total", "Duplicates, by the state of their record.", "queue", "kind"),
		deadLetters: counter("dead_letters_total", "Dead letters that the broker confirmed, by reason.", "queue", "reason"),
		sessionEnds: counter("session_ends_total", "Times consuming ended or could not start, by reason.", "queue", "why"),
		missingID:   counter("missing_id_total", "Deliveries in which DEDUP_ID_FROM found no ID.", "queue"),
		unrecorded:  counter("unrecorded_total", "Successes that were acknowledged before they could be recorded.", "queue"),
		lateClaims:  counter("late_claims_total", "Claims on a slow store that were too old or missed their batch.", "queue"),
		givenUp:     counter("copies_given_up_total", "Begun messages that may have expired without a copy.", "queue"),
		expired:     counter("expired_calls_total", "Calls that were requeued unsent, after their expiration.", "queue"),
		takeovers:   counter("takeovers_total", "Unknown outcomes of claims that expired, as after a crash.", "queue"),
		requests:    histogram("request_seconds", "Duration of requests to the service, by outcome.", "queue", "outcome"),
		endToEnd:    histogram("end_to_end_seconds", "Time from a delivery's arrival to its recorded success.", "queue"),
	}
}

// queueMetrics holds the series of one queue, so that no message has to look up labels.
type queueMetrics struct {
	deliveries  map[message.Outcome]*tally
	duplicates  map[Duplicate]prometheus.Counter
	deadLetters map[dedup.Reason]*tally
	sessionEnds map[broker.EndReason]prometheus.Counter
	missingID   prometheus.Counter
	unrecorded  *tally
	lateClaims  prometheus.Counter
	givenUp     prometheus.Counter
	expired     prometheus.Counter
	takeovers   *tally
	requests    map[forward.Outcome]prometheus.Observer
	endToEnd    prometheus.Observer
}

// newQueueMetrics creates the series of a queue. Only a queue with long work has the request outcome "accepted".
func newQueueMetrics(v *Vectors, queue string, longWork bool) *queueMetrics {
	requestOutcomes := forward.Outcomes()
	if !longWork {
		requestOutcomes = slices.DeleteFunc(requestOutcomes, func(o forward.Outcome) bool { return o == forward.Accepted })
	}

	return &queueMetrics{
		deliveries:  seriesByLabel(talliesOf(v.deliveries), queue, message.Outcomes()),
		duplicates:  seriesByLabel(v.duplicates.WithLabelValues, queue, Duplicates()),
		deadLetters: seriesByLabel(talliesOf(v.deadLetters), queue, dedup.Reasons()),
		sessionEnds: seriesByLabel(v.sessionEnds.WithLabelValues, queue, broker.EndReasons()),
		missingID:   v.missingID.WithLabelValues(queue),
		unrecorded:  &tally{series: v.unrecorded.WithLabelValues(queue)},
		lateClaims:  v.lateClaims.WithLabelValues(queue),
		givenUp:     v.givenUp.WithLabelValues(queue),
		expired:     v.expired.WithLabelValues(queue),
		takeovers:   &tally{series: v.takeovers.WithLabelValues(queue)},
		requests:    seriesByLabel(v.requests.WithLabelValues, queue, requestOutcomes),
		endToEnd:    v.endToEnd.WithLabelValues(queue),
	}
}

// labelValue is an enum whose names are the values of a label.
type labelValue interface {
	comparable
	String() string
}

// seriesByLabel creates one series of a queue's metric for each value of its second label. All series exist from the
// start, so that a rate includes the first event.
func seriesByLabel[Value labelValue, Series any](withLabels func(...string) Series, queue string, values []Value) map[Value]Series {
	byValue := make(map[Value]Series, len(values))
	for _, value := range values {
		byValue[value] = withLabels(queue, value.String())
	}
	return byValue
}

// tally is a counter that the process itself reads every few seconds. Reading the library's counter would allocate.
type tally struct {
	series prometheus.Counter
	count  atomic.Uint64
}

// talliesOf returns a function that creates the tally of one series.
func talliesOf(vector *prometheus.CounterVec) func(labels ...string) *tally {
	return func(labels ...string) *tally { return &tally{series: vector.WithLabelValues(labels...)} }
}

// Inc adds one.
func (t *tally) Inc() {
	t.count.Add(1)
	t.series.Inc()
}

func (t *tally) value() uint64 { return t.count.Load() }
