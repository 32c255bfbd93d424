package telemetry

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
	"google.golang.org/protobuf/types/known/timestamppb"
)

// A queue has about 60 series, most of which stay at zero. As the library's vectors they would be half of an idle queue's memory,
// so they share their descriptions and labels, and a histogram is allocated on first use.

// family collects the series of one name, over all queues. All are added before the first scrape.
type family struct {
	desc   *prometheus.Desc
	series []series
}

// Describe implements prometheus.Collector.
func (f *family) Describe(out chan<- *prometheus.Desc) { out <- f.desc }

// Collect implements prometheus.Collector.
func (f *family) Collect(out chan<- prometheus.Metric) {
	for i := range f.series {
		out <- &f.series[i]
	}
}

type series struct {
	desc   *prometheus.Desc
	labels [2]*dto.LabelPair // sorted by name; the unused ones are nil
	value  seriesValue
}

type seriesValue interface{ write(*dto.Metric) }

// Desc implements prometheus.Metric.
func (s *series) Desc() *prometheus.Desc { return s.desc }

// Write implements prometheus.Metric.
func (s *series) Write(out *dto.Metric) error {
	s.value.write(out)
	out.Label = s.labels[:]
	if unused := slices.Index(out.Label, nil); unused >= 0 {
		out.Label = out.Label[:unused:unused]
	}
	return nil
}

func (m *Registry) addSeries(name, help string, labels prometheus.Labels, value seriesValue) {
	names := slices.Sorted(maps.Keys(labels))
	f := m.families[name]
	if f == nil {
		f = &family{desc: prometheus.NewDesc(namespace+"_"+name, help, names, nil)}
		if m.families[name] = f; m.registerer != nil {
			m.registerer.MustRegister(f)
		}
	}
	s := series{desc: f.desc, value: value}
	for i, label := range names {
		key := [2]string{label, labels[label]}
		if m.labelPairs[key] == nil {
			m.labelPairs[key] = &dto.LabelPair{Name: new(label), Value: new(labels[label])}
		}
		s.labels[i] = m.labelPairs[key]
	}
	f.series = append(f.series, s)
}

type counter struct {
	atomic.Uint64
	created *timestamppb.Timestamp
}

// Inc adds one.
func (c *counter) Inc() { c.Add(1) }

func (c *counter) write(out *dto.Metric) {
	out.Counter = &dto.Counter{Value: new(float64(c.Load())), CreatedTimestamp: c.created}
}

// gauge is the library's, without a description of its own.
type gauge struct{ prometheus.Gauge }

func (g gauge) write(out *dto.Metric) { _ = g.Write(out) } // never fails

type computedGauge func() float64

func (g computedGauge) write(out *dto.Metric) { out.Gauge = &dto.Gauge{Value: new(g())} }

// histogram counts durations in seconds.
type histogram struct {
	empty    *dto.Histogram // what all unused histograms report
	allocate sync.Once
	buckets  prometheus.Histogram // set once count is above zero
	count    atomic.Uint64
}

func newBuckets() prometheus.Histogram {
	seconds := []float64{.0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10, 30, 60, 120}
	return prometheus.NewHistogram(prometheus.HistogramOpts{Name: "seconds", Buckets: seconds})
}

// Observe adds a duration.
func (h *histogram) Observe(seconds float64) {
	h.allocate.Do(func() { h.buckets = newBuckets() })
	h.buckets.Observe(seconds)
	h.count.Add(1)
}

func (h *histogram) write(out *dto.Metric) {
	if out.Histogram = h.empty; h.count.Load() > 0 {
		out.Histogram = readBuckets(h.buckets)
		out.Histogram.CreatedTimestamp = h.empty.GetCreatedTimestamp()
	}
}

func readBuckets(h prometheus.Histogram) *dto.Histogram {
	var out dto.Metric
	_ = h.Write(&out) // never fails
	return out.GetHistogram()
}
