package telemetry

import (
	"maps"
	"slices"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
	dto "github.com/prometheus/client_model/go"
)

const namespace = "rabbitonce"

// Registry registers the metrics of all queues. A message ID is never a label.
type Registry struct {
	Factory promauto.Factory

	registerer     prometheus.Registerer // may be nil
	families       map[string]*family    // by metric name
	labelPairs     map[labelKey]*dto.LabelPair
	gauges         *prometheus.GaugeVec // makes gauges that share one unused description, to save memory
	emptyHistogram *dto.Histogram       // its creation time is also reported for every counter and histogram
}

type labelKey struct {
	name  string
	value string
}

// NewRegistry returns a registry without metrics. With a nil registerer, metrics work but are not exported.
func NewRegistry(registerer prometheus.Registerer) *Registry {
	return &Registry{
		Factory:        promauto.With(registerer),
		registerer:     registerer,
		families:       map[string]*family{},
		labelPairs:     map[labelKey]*dto.LabelPair{},
		gauges:         prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "unused"}, nil),
		emptyHistogram: readBuckets(newBuckets()),
	}
}

// Gauge registers a gauge.
func (r *Registry) Gauge(name, help string, labels prometheus.Labels) prometheus.Gauge {
	g := r.gauges.WithLabelValues()
	r.gauges.Reset() // the next call gets a new gauge

	r.addSeries(name, help, labels, gauge{g})
	return g
}

// GaugeFunc registers a gauge that is computed for each scrape.
func (r *Registry) GaugeFunc(name, help string, labels prometheus.Labels, value func() float64) {
	r.addSeries(name, help, labels, computedGauge(value))
}

// GaugeWithReason registers a gauge of a queue, whose value and label "reason" are computed for each scrape.
func (r *Registry) GaugeWithReason(name, help, queue string, read func() (value float64, reason string)) {
	r.addSeries(name, help, prometheus.Labels{"queue": queue, "reason": ""}, gaugeWithReason(read))
}

// CounterFunc registers a counter that is computed for each scrape.
func (r *Registry) CounterFunc(name, help string, labels prometheus.Labels, value func() uint64) {
	r.addSeries(name, help, labels, computedCounter{value: value, created: r.emptyHistogram.GetCreatedTimestamp()})
}

func (r *Registry) newCounter(name, help string, labels prometheus.Labels) *counter {
	c := &counter{created: r.emptyHistogram.GetCreatedTimestamp()}
	r.addSeries(name, help, labels, c)
	return c
}

func (r *Registry) newHistogram(name, help string, labels prometheus.Labels) *histogram {
	h := &histogram{empty: r.emptyHistogram}
	r.addSeries(name, help, labels, h)
	return h
}

// addSeries adds a series to the metric with this name. The first series of a name registers the metric.
func (r *Registry) addSeries(name, help string, labels prometheus.Labels, value seriesValue) {
	labelNames := slices.Sorted(maps.Keys(labels))

	metric := r.families[name]
	if metric == nil {
		metric = &family{desc: prometheus.NewDesc(namespace+"_"+name, help, labelNames, nil)}
		r.families[name] = metric
		if r.registerer != nil {
			r.registerer.MustRegister(metric)
		}
	}

	added := series{value: value}
	for i, labelName := range labelNames {
		added.labels[i] = r.sharedLabelPair(labelName, labels[labelName])
	}
	metric.series = append(metric.series, added)
}

// sharedLabelPair returns the one instance of a label that all series share, to save memory.
func (r *Registry) sharedLabelPair(name, value string) *dto.LabelPair {
	key := labelKey{name: name, value: value}
	if r.labelPairs[key] == nil {
		r.labelPairs[key] = &dto.LabelPair{Name: new(name), Value: new(value)}
	}
	return r.labelPairs[key]
}
