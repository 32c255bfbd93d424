package policy

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"rabbitonce/proxy/backoff"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/config"
)

const (
	readInterval = time.Minute
	// roundsPerQueueRead is how often the queues are read although no policy has changed, since one may have been declared again.
	roundsPerQueueRead = 5
	// startWait is how long consuming waits for the first reading.
	startWait = 5 * time.Second
)

// Unchecked says what is unknown without the setting.
const Unchecked = "policies are unchecked: a TTL, expiry, length limit or delivery limit that one sets can lose messages unseen. " +
	"Set RABBITMQ_MANAGEMENT_URL to have them checked"

const unreadable = "policies cannot be read, so a change of them goes unseen"

// Reader keeps the guards of a process informed of the policies.
type Reader struct {
	cfg     *config.Config
	log     *slog.Logger
	guards  []*Guard
	ready   chan struct{} // closed after the first try, or startWait; nil without RABBITMQ_MANAGEMENT_URL
	problem atomic.Pointer[string]

	dangers *prometheus.GaugeVec
	up      prometheus.Gauge
}

// NewReader registers the metrics. It does not connect.
func NewReader(cfg *config.Config, log *slog.Logger, registerer prometheus.Registerer) *Reader {
	metrics := promauto.With(registerer)
	r := &Reader{cfg: cfg, log: log, dangers: metrics.NewGaugeVec(prometheus.GaugeOpts{
		Name: "rabbitonce_queue_danger", Help: "1 for each policy key or argument by which the broker can lose or reorder messages.",
	}, []string{"queue", "affected_queue", "policy", "key", "action"})}
	if cfg.ManagementURL != "" {
		r.ready = make(chan struct{})
		r.up = metrics.NewGauge(prometheus.GaugeOpts{Name: "rabbitonce_management_up", Help: "1 while policies can be read."})
	}
	return r
}

// Guard returns the guard of a source queue. Call it before Run. With a nil Reader, policies are unchecked.
func (r *Reader) Guard(q *config.Queue, vhost string, log *slog.Logger) *Guard {
	g := NewGuard(q, vhost, log)
	if r != nil {
		g.gauge, g.ready = r.dangers, r.ready
		g.deadLetters = r.capacityOf(q.DeadLetterQueue)
		g.update(func() { g.broker.HasAPI = r.ready != nil })
		r.guards = append(r.guards, g)
	}
	return g
}

// capacityOf is the same for all source queues that share a dead-letter queue.
func (r *Reader) capacityOf(queue string) *capacity {
	if r.ready == nil {
		return nil
	}
	for _, g := range r.guards {
		if g.queue.DeadLetterQueue == queue {
			return g.deadLetters
		}
	}
	return &capacity{depths: broker.New(r.cfg).QueueDepths, turn: make(chan struct{}, 1)}
}

// Warnings says why the policies cannot be read at present, if so.
func (r *Reader) Warnings() []string {
	if problem := r.problem.Load(); problem != nil {
		return []string{unreadable + ": " + *problem}
	}
	return nil
}

// Run reads the policies each minute until ctx ends. Without RABBITMQ_MANAGEMENT_URL it only logs that they are unchecked.
func (r *Reader) Run(ctx context.Context) {
	if r.ready == nil {
		r.log.Info(Unchecked)
		return
	}
	starting, started := context.WithTimeout(ctx, startWait)
	defer started()
	context.AfterFunc(starting, func() { close(r.ready) })
	var latest *Reading
	untilFirst := backoff.Backoff{First: startWait, Last: readInterval} // rejects may be waiting for it
	for round := 0; ctx.Err() == nil; {
		if round%roundsPerQueueRead == 0 {
			latest = nil
		}
		cfg := r.currentConfig()
		reading, err := read(ctx, cfg, cfg.Queues, latest)
		if err == nil {
			latest, round = reading, round+1
			for _, g := range r.guards {
				g.learnPolicies(reading)
			}
		}
		if ctx.Err() == nil {
			if round == 0 && r.problem.Load() == nil {
				r.warnOfUncheckedRejects()
			}
			r.report(err)
		}
		started()

		delay := readInterval
		if round == 0 {
			delay = untilFirst.Next()
		}
		_ = backoff.Sleep(ctx, delay)
	}
}

// currentConfig reads secret files again, which may have been rotated.
func (r *Reader) currentConfig() *config.Config {
	cfg, err := r.cfg.Reload()
	if err != nil || cfg == r.cfg || cfg.ManagementURL == "" {
		return r.cfg
	}
	cfg.SetBrokerDialer(r.cfg.BrokerDialer())
	return cfg
}

// warnOfUncheckedRejects says at a start without a reading what the configuration says without RABBITMQ_MANAGEMENT_URL.
func (r *Reader) warnOfUncheckedRejects() {
	for _, g := range r.guards {
		if g.queue.DeadLetterMode == config.DeadLetterByReject {
			g.log.Warn("DEADLETTER_MODE=reject: the dead-letter exchange is unchecked until policies can be read",
				"hint", UncheckedBinding(g.queue.Name, "the queue's dead-letter exchange"))
		}
	}
}

// report logs the beginning and the end of a failure.
func (r *Reader) report(err error) {
	if err != nil {
		r.up.Set(0)
		if r.problem.Swap(new(err.Error())) == nil {
			r.log.Warn(unreadable, "error", err.Error())
		}
		return
	}
	r.up.Set(1)
	if r.problem.Swap(nil) != nil {
		r.log.Info("policies can be read again")
	}
}
