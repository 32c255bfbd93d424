package replicas

import (
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"rabbitonce/proxy/status"
)

// metrics show the pause of all replicas.
type metrics struct {
	since *prometheus.GaugeVec // has one series, whose label is the current reason
	until prometheus.Gauge
}

func newMetrics(factory promauto.Factory, until prometheus.Gauge, queue string) metrics {
	labels := prometheus.Labels{"queue": queue}
	m := metrics{
		since: factory.NewGaugeVec(prometheus.GaugeOpts{
			Name:        "rabbitonce_queue_pause_since_timestamp_seconds",
			Help:        "When all replicas were paused, with the operator's reason; 0 without such a pause.",
			ConstLabels: labels,
		}, []string{"reason"}),
		until: until,
	}

	m.show(status.Pause{})
	return m
}

// show sets the metrics to a pause. The zero value stands for no pause.
func (m metrics) show(pause status.Pause) {
	const millisPerSecond = 1000
	reason := strings.ToValidUTF8(pause.Reason, "?") // the library panics on other label values

	m.since.Reset()
	m.since.WithLabelValues(reason).Set(float64(toMillis(pause.Since) / millisPerSecond))
	m.until.Set(float64(toMillis(pause.Until) / millisPerSecond))
}
