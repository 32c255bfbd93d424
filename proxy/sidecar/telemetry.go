package sidecar

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"rabbitonce/proxy/config"
	"rabbitonce/proxy/outbound"
)

// warnInterval is the least time between two warnings with the same reason.
const warnInterval = 10 * time.Second

// journal counts and logs publish requests. It is safe for concurrent use.
type journal struct {
	log      *slog.Logger
	counts   map[string]map[outcome]prometheus.Counter // by exchange; "" for those not in PUBLISH_TO
	seconds  prometheus.Histogram
	underWay prometheus.Gauge

	mu     sync.Mutex
	warned map[outbound.Reason]time.Time
}

func newJournal(targets config.PublishTargets, registry prometheus.Registerer, log *slog.Logger) *journal {
	factory := promauto.With(registry)
	j := &journal{
		log: log, counts: map[string]map[outcome]prometheus.Counter{}, warned: map[outbound.Reason]time.Time{},
		seconds: factory.NewHistogram(prometheus.HistogramOpts{
			Name: "rabbitonce_publish_seconds", Help: "Time from a publish request to its answer.", Buckets: prometheus.ExponentialBuckets(0.001, 3, 9),
		}),
		underWay: factory.NewGauge(prometheus.GaugeOpts{Name: "rabbitonce_publishes_under_way", Help: "Publish requests without an answer yet."}),
	}
	total := factory.NewCounterVec(prometheus.CounterOpts{Name: "rabbitonce_publishes_total", Help: "Answered publish requests."},
		[]string{"exchange", "outcome"})
	j.counts[""] = map[outcome]prometheus.Counter{refused: total.WithLabelValues("", string(refused))}
	for _, t := range targets {
		j.counts[t.Exchange] = map[outcome]prometheus.Counter{}
		for _, o := range []outcome{confirmed, unrouted, refused, unsent, unknown} {
			j.counts[t.Exchange][o] = total.WithLabelValues(t.Exchange, string(o))
		}
	}
	return j
}

func (j *journal) begin() time.Time {
	j.underWay.Inc()
	return time.Now()
}

func (j *journal) end(began time.Time, m *outbound.Message, failure *outbound.Failure, succeeded bool) {
	exchange, result := m.Exchange, confirmed
	if j.counts[exchange] == nil {
		exchange = ""
	}
	if failure != nil {
		result = answers[failure.Reason].outcome
	}
	j.counts[exchange][result].Inc()
	j.seconds.Observe(time.Since(began).Seconds())
	j.underWay.Dec()
	if !succeeded && j.warningDue(failure.Reason) {
		j.log.Warn("a publish failed", "exchange", exchange, "id", m.MessageId, "reason", string(failure.Reason), "error", failure.Detail)
	}
	if j.log.Enabled(context.Background(), slog.LevelDebug) {
		j.log.Debug("publish answered", "exchange", exchange, "id", m.MessageId, "outcome", string(result))
	}
}

func (j *journal) warningDue(reason outbound.Reason) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	if time.Since(j.warned[reason]) < warnInterval {
		return false
	}
	j.warned[reason] = time.Now()
	return true
}
