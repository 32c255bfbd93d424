package outbox

import (
	"cmp"
	"math"

	"github.com/prometheus/client_golang/prometheus"

	"rabbitonce/proxy/status"
)

// tableGauges exports the figures of the table. A figure that is unknown is NaN.
type tableGauges struct {
	status func() *status.Outbox

	lag    *prometheus.Desc
	rows   *prometheus.Desc
	oldest *prometheus.Desc
}

func newTableGauges(status func() *status.Outbox) tableGauges {
	describe := func(name, help string, labels ...string) *prometheus.Desc {
		return prometheus.NewDesc(name, help, labels, nil)
	}

	return tableGauges{
		status: status,
		lag:    describe("rabbitonce_outbox_lag_seconds", "How long the oldest due row has been due."),
		rows:   describe("rabbitonce_outbox_table_rows", "Rows in the outbox table. The counts are capped.", "state"),
		oldest: describe("rabbitonce_outbox_oldest_seconds", "How long the oldest row has waited or failed.", "state"),
	}
}

// Describe implements [prometheus.Collector].
func (g tableGauges) Describe(descriptions chan<- *prometheus.Desc) {
	descriptions <- g.lag
	descriptions <- g.rows
	descriptions <- g.oldest
}

// Collect implements [prometheus.Collector].
func (g tableGauges) Collect(metrics chan<- prometheus.Metric) {
	export := func(gauge *prometheus.Desc, value float64, unknown bool, labels ...string) {
		if unknown {
			value = math.NaN()
		}
		metrics <- prometheus.MustNewConstMetric(gauge, prometheus.GaugeValue, value, labels...)
	}

	outbox := g.status()
	export(g.lag, outbox.LagSeconds, outbox.LagUnknown)

	rowsUnknown := outbox.Rows == nil
	rows := cmp.Or(outbox.Rows, &status.OutboxRows{})
	groups := map[string]status.OutboxGroup{
		"waiting":  rows.Waiting,
		"failing":  rows.Failing,
		"unrouted": rows.Unrouted,
	}
	for state, group := range groups {
		export(g.rows, float64(group.Count), rowsUnknown, state)
		export(g.oldest, group.OldestSeconds, rowsUnknown, state)
	}
	export(g.rows, float64(rows.Later), rowsUnknown, "later")
}
