package process

import "github.com/prometheus/client_golang/prometheus"

// deadLetterMetric exports the depths that a watch has read. One collector for all queues needs less memory than a gauge
// for each.
type deadLetterMetric struct {
	watch *deadLetterWatch
	desc  *prometheus.Desc
}

func newDeadLetterMetric(watch *deadLetterWatch) deadLetterMetric {
	const help = "Messages in the queue's dead-letter queue at the last reading; 0 if it is missing or was never read."

	desc := prometheus.NewDesc("rabbitonce_dead_letters_waiting", help, []string{"queue"}, nil)
	return deadLetterMetric{watch: watch, desc: desc}
}

// Describe implements prometheus.Collector.
func (m deadLetterMetric) Describe(descs chan<- *prometheus.Desc) { descs <- m.desc }

// Collect implements prometheus.Collector.
func (m deadLetterMetric) Collect(metrics chan<- prometheus.Metric) {
	for name, queue := range m.watch.queues { // the names and sources never change after the start
		waiting := 0
		if depth := m.watch.depth(name); depth != nil {
			waiting = *depth
		}

		for _, source := range queue.sources {
			metrics <- prometheus.MustNewConstMetric(m.desc, prometheus.GaugeValue, float64(waiting), source)
		}
	}
}
