package outbox

import (
	"log/slog"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"rabbitonce/proxy/flow"
	"rabbitonce/proxy/outbound"
	"rabbitonce/proxy/status"
)

// warnInterval is the least time between two warnings with the same reason.
const warnInterval = 10 * time.Second

// telemetry reports to the log, the metrics and /status. It is safe for concurrent use.
type telemetry struct {
	log       *slog.Logger
	database  *flow.Dependency
	lag       prometheus.Gauge
	published prometheus.Counter
	failed    prometheus.Counter
	postponed prometheus.Counter

	mu       sync.Mutex
	state    status.Outbox
	warnedAt map[outbound.Reason]time.Time
}

func newTelemetry(registry prometheus.Registerer, log *slog.Logger) *telemetry {
	factory := promauto.With(registry)
	up := factory.NewGauge(prometheus.GaugeOpts{
		Name: "rabbitonce_outbox_up",
		Help: "1 while the outbox table can be used.",
	})
	rows := factory.NewCounterVec(prometheus.CounterOpts{
		Name: "rabbitonce_outbox_rows_total",
		Help: "Rows taken from the outbox.",
	}, []string{"outcome"})
	lag := factory.NewGauge(prometheus.GaugeOpts{
		Name: "rabbitonce_outbox_lag_seconds",
		Help: "How long the oldest due row has been due.",
	})

	return &telemetry{
		log:       log,
		database:  flow.NewDependency("outbox", log, up),
		lag:       lag,
		published: rows.WithLabelValues("published"),
		failed:    rows.WithLabelValues("failed"),
		postponed: rows.WithLabelValues("postponed"),
		warnedAt:  map[outbound.Reason]time.Time{},
	}
}

func (t *telemetry) setLag(lag time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()

	t.state.LagSeconds = lag.Seconds()
	t.lag.Set(lag.Seconds())
}

// countOutcome counts a row as postponed, published or failed.
func (t *telemetry) countOutcome(r *row) {
	t.mu.Lock()
	defer t.mu.Unlock()

	switch {
	case r.postponed:
		t.postponed.Inc()
	case r.failure == nil:
		t.published.Inc()
		t.state.Published++
		t.log.Debug("outbox row published", "id", r.id)
	default:
		t.countFailureLocked(r)
	}
}

// countFailureLocked counts a failed row, and logs it unless the same reason was logged within warnInterval.
func (t *telemetry) countFailureLocked(r *row) {
	reason := r.failure.Reason
	t.failed.Inc()
	t.state.Failed++
	t.state.LastFailure = &status.OutboxFailure{At: time.Now().UTC(), Reason: string(reason)}

	if time.Since(t.warnedAt[reason]) >= warnInterval {
		t.warnedAt[reason] = time.Now()
		t.log.Warn("a row of the outbox failed",
			"id", r.id, "exchange", r.destination.exchange, "attempts", r.attempts, "error", explain(r.failure))
	}
}

func (t *telemetry) status() *status.Outbox {
	t.mu.Lock()
	defer t.mu.Unlock()

	state := t.state
	state.Database = t.database.Status()
	return &state
}
