package telemetry

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
	"google.golang.org/protobuf/types/known/timestamppb"
)

// A queue has about 60 series, most of which stay at zero. As vectors of the Prometheus library, they would be half of
// an idle queue's memory, so they share their descriptions and labels, and a histogram is allocated on first use.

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
		out <- describedSeries{desc: f.desc, series: &f.series[i]}
	}
}

// series is one time series of a family.
type series struct {
	labels [2]*dto.LabelPair // sorted by name; the unused ones are nil
	value  seriesValue
}

// describedSeries is a series during a scrape.
type describedSeries struct {
	*series
	desc *prometheus.Desc
}

// seriesValue is the counter, gauge or histogram behind a series.
type seriesValue interface {
	// write puts the current value into out.
	write(out *dto.Metric)
}

// Desc implements prometheus.Metric.
func (s describedSeries) Desc() *prometheus.Desc { return s.desc }

// Write implements prometheus.Metric.
func (s *series) Write(out *dto.Metric) error {
	out.Label = s.labels[:]
	if firstUnused := slices.Index(out.Label, nil); firstUnused >= 0 {
		out.Label = slices.Clip(out.Label[:firstUnused])
	}

	s.value.write(out)
	return nil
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

// computedCounter is a counter whose value is computed for each scrape.
type computedCounter struct {
	value   func() uint64
	created *timestamppb.Timestamp
}

func (c computedCounter) write(out *dto.Metric) {
	out.Counter = &dto.Counter{Value: new(float64(c.value())), CreatedTimestamp: c.created}
}

// gauge holds its value in a gauge of the Prometheus library. The name and labels come from the series.
type gauge struct{ prometheus.Gauge }

func (g gauge) write(out *dto.Metric) {
	var unlabelled dto.Metric
	_ = g.Write(&unlabelled) // never fails

	out.Gauge = unlabelled.GetGauge()
}

// computedGauge is a gauge whose value is computed for each scrape.
type computedGauge func() float64

func (g computedGauge) write(out *dto.Metric) { out.Gauge = &dto.Gauge{Value: new(g())} }

// gaugeWithReason is a computed gauge whose last label, the reason, is computed too.
type gaugeWithReason func() (value float64, reason string)

func (g gaugeWithReason) write(out *dto.Metric) {
	value, reason := g()
	out.Gauge = &dto.Gauge{Value: &value}

	out.Label = slices.Clone(out.Label) // the series shares its labels between scrapes
	out.Label[len(out.Label)-1] = &dto.LabelPair{Name: new("reason"), Value: &reason}
}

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

// Observe adds a duration. The first call allocates the buckets.
func (h *histogram) Observe(seconds float64) {
	h.allocate.Do(func() { h.buckets = newBuckets() })
	h.buckets.Observe(seconds)
	h.count.Add(1)
}

// total returns the number of durations, and their sum.
func (h *histogram) total() (count uint64, seconds float64) {
	if h.count.Load() == 0 {
		return 0, 0
	}

	buckets := readBuckets(h.buckets)
	return buckets.GetSampleCount(), buckets.GetSampleSum()
}

// write puts the current buckets into out. The creation time stays the same when the buckets are allocated.
func (h *histogram) write(out *dto.Metric) {
	if h.count.Load() == 0 {
		out.Histogram = h.empty
		return
	}

	out.Histogram = readBuckets(h.buckets)
	out.Histogram.CreatedTimestamp = h.empty.GetCreatedTimestamp()
}

// readBuckets returns a snapshot of a histogram.
func readBuckets(h prometheus.Histogram) *dto.Histogram {
	var out dto.Metric
	_ = h.Write(&out) // never fails
	return out.GetHistogram()
}
