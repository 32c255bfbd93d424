package resolver

import (
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"rabbitonce/proxy/table"
)

func (r *Resolver) registerMetrics(queue string, factory promauto.Factory) (up prometheus.Gauge) {
	for _, finding := range table.Findings() {
		count := new(atomic.Uint64)
		r.findings[finding] = count
		factory.NewCounterFunc(prometheus.CounterOpts{
			Name: "rabbitonce_table_findings_total", Help: "What the service's table said about unknown outcomes.",
			ConstLabels: prometheus.Labels{"queue": queue, "finding": string(finding)},
		}, func() float64 { return float64(count.Load()) })
	}
	for why, count := range map[string]func() float64{
		"transaction": func() float64 { return float64(r.waiting.summary().AwaitTransaction) },
		"database":    func() float64 { return float64(r.waiting.summary().AwaitDatabase) },
	} {
		factory.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "rabbitonce_table_waiting", Help: "Messages that wait for an answer from the service's table, by cause.",
			ConstLabels: prometheus.Labels{"queue": queue, "why": why},
		}, count)
	}
	return factory.NewGauge(prometheus.GaugeOpts{
		Name: "rabbitonce_table_up", Help: "1 if the service's table could be read when it was last needed.",
		ConstLabels: prometheus.Labels{"queue": queue},
	})
}
