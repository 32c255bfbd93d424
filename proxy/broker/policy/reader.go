package policy

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"rabbitonce/proxy/config"
	"rabbitonce/proxy/config/management"
	"rabbitonce/proxy/output/warning"
	"rabbitonce/proxy/wait"
)

const (
	readInterval = time.Minute
	// roundsPerQueueRead is how often the queues are read although no policy has changed, since one may have been declared
	// again.
	roundsPerQueueRead = 5
	// startWait is how long consuming waits for the first reading from a configured address.
	startWait = 5 * time.Second
	// unaskedMaxAge is how long a reading stays in force while an API that was only found fails. No warning says that it
	// is old.
	unaskedMaxAge = 10 * time.Minute
)

// Unchecked says what is unknown without the management API.
const Unchecked = "policies are unchecked: a TTL, expiry, length limit or delivery limit that one sets can lose messages unseen"

const unreadable = "policies cannot be read, so a change of them goes unseen"

const uncheckedRejects = "DEADLETTER_MODE=reject: the dead-letter exchange is unchecked until policies can be read"

// Reader keeps the guards of a process informed of the policies.
type Reader struct {
	cfg      *config.Config
	depths   ReadDepths
	log      *slog.Logger
	guards   []*Guard
	ready    chan struct{} // closed after the first try, or startWait; nil without a configured address
	readSoon chan struct{} // ends the pause between two readings
	warnings *warning.Board

	// Owned by Run.
	failure   error     // of the latest attempt
	readAt    time.Time // when the latest attempt succeeded
	unchecked error     // the reason that the log has given for unchecked policies; nil while they are read

	dangers *prometheus.GaugeVec
	down    *prometheus.GaugeVec
	up      *prometheus.GaugeVec // without labels; its series exists only while a reading is expected
}

// NewReader returns a Reader and registers its metrics. It does not connect.
func NewReader(
	cfg *config.Config, depths ReadDepths, log *slog.Logger, warnings *warning.Board, registerer prometheus.Registerer,
) *Reader {
	metrics := promauto.With(registerer)
	r := &Reader{cfg: cfg, depths: depths, log: log, readSoon: make(chan struct{}, 1), warnings: warnings}
	r.dangers = metrics.NewGaugeVec(prometheus.GaugeOpts{
		Name: "rabbitonce_queue_danger",
		Help: "1 for each policy key or argument by which the broker can lose or reorder messages.",
	}, []string{"queue", "affected_queue", "policy", "key", "action"})
	r.down = metrics.NewGaugeVec(prometheus.GaugeOpts{
		Name: "rabbitonce_queue_down",
		Help: "1 for each wait or dead-letter queue that is down.",
	}, []string{"queue", "affected_queue"})
	r.up = metrics.NewGaugeVec(prometheus.GaugeOpts{
		Name: "rabbitonce_management_up",
		Help: "1 while policies can be read.",
	}, nil)

	if r.isConfigured() {
		r.ready = make(chan struct{})
		r.up.WithLabelValues().Set(0)
	}
	return r
}

// isConfigured reports whether RABBITMQ_MANAGEMENT_URL names the API.
func (r *Reader) isConfigured() bool { return r.cfg.ManagementURL != "" }

// Guard returns a new guard for a source queue, which the Reader keeps informed. Call it before Run.
// With a nil Reader, policies are unchecked.
func (r *Reader) Guard(queue *config.Queue, vhost string, log *slog.Logger) *Guard {
	guard := NewGuard(queue, vhost, log)
	if r == nil {
		return guard
	}

	guard.gauge = r.dangers
	guard.ready = r.ready
	guard.readSoon = r.readSoon
	guard.deadLetters = r.capacityOf(queue.DeadLetterQueue)
	guard.update(func() { guard.broker.HasAPI = r.isConfigured() })

	r.guards = append(r.guards, guard)
	return guard
}

// capacityOf returns the capacity of a dead-letter queue, which all its source queues share.
func (r *Reader) capacityOf(deadLetterQueue string) *capacity {
	for _, guard := range r.guards {
		if guard.queue.DeadLetterQueue == deadLetterQueue {
			return guard.deadLetters
		}
	}
	return &capacity{depths: r.depths, lock: make(chan struct{}, 1)}
}

// Run reads the policies every minute, and the members more often, and passes them to the guards until ctx ends.
func (r *Reader) Run(ctx context.Context) {
	if !r.isConfigured() && len(r.guards) == 0 { // the process only publishes
		return
	}

	var watching sync.WaitGroup
	defer watching.Wait()
	watching.Go(func() { r.watchMembers(ctx) })

	// Consumers that wait may start after the first attempt, or after startWait if that attempt hangs.
	startup, endStartup := context.WithTimeout(ctx, startWait)
	defer endStartup()
	if r.ready != nil {
		context.AfterFunc(startup, func() { close(r.ready) })
	}

	// Until the first success, retry sooner, because rejects may be waiting for a reading.
	startupDelay := wait.Backoff{First: startWait, Last: readInterval}

	var cached *Reading
	successes := 0
	for ctx.Err() == nil {
		if successes%roundsPerQueueRead == 0 {
			cached = nil // fetch the queues again, in case one has been redeclared
		}
		if r.failure != nil {
			r.cfg.ManagementSearch().Forget(ctx)
		}

		reading, err := r.updateGuards(ctx, cached)
		if err == nil {
			cached = reading
			successes++
			r.startClosingGaps(ctx, &watching)
		}

		if ctx.Err() == nil { // an error during the shutdown is no outage
			r.report(ctx, err)
		}
		endStartup()

		delay := readInterval
		if successes == 0 {
			delay = startupDelay.Next()
		}

		select {
		case <-time.After(delay):
		case <-r.readSoon:
		case <-ctx.Done():
		}
	}
}

// updateGuards takes a new reading and passes it to every guard. cached is an earlier reading to reuse, or nil.
func (r *Reader) updateGuards(ctx context.Context, cached *Reading) (*Reading, error) {
	cfg := r.currentConfig()
	reading, err := read(ctx, cfg, cfg.Queues, cached)
	if err != nil {
		for _, guard := range r.guards {
			guard.learnFailedReading()
		}
		return nil, err
	}

	for _, guard := range r.guards {
		guard.learnPolicies(reading)
	}
	return reading, nil
}

// currentConfig returns the configuration with its secret files read again, because they may have been rotated.
// If that fails or yields no management URL, it returns the original configuration.
func (r *Reader) currentConfig() *config.Config {
	if !r.isConfigured() { // each request reads the broker's login again
		return r.cfg
	}

	cfg, err := r.cfg.Reload()
	if err != nil || cfg == r.cfg || cfg.ManagementURL == "" {
		return r.cfg
	}
	cfg.SetBrokerDialer(r.cfg.BrokerDialer())
	return cfg
}

// warnOfUncheckedRejects warns, for each queue with DEADLETTER_MODE=reject, that its dead-letter exchange could not be
// checked. Without a configured address, package config gives the corresponding warning.
func (r *Reader) warnOfUncheckedRejects() {
	for _, g := range r.guards {
		if g.queue.DeadLetterMode == config.DeadLetterByReject {
			r.warnings.Warn(uncheckedRejects, "queue", g.queue.Name,
				"hint", UncheckedBinding(g.queue.Name, "the queue's dead-letter exchange"))
		}
	}
}

// report records the result of an attempt to read the policies.
func (r *Reader) report(ctx context.Context, err error) {
	switch {
	case err == nil:
		r.reportReading()
	case r.isConfigured():
		r.reportOutage(err)
	default:
		r.reportAbsence(ctx, err)
	}
	r.failure = err
}

func (r *Reader) reportReading() {
	switch {
	case r.isConfigured() && r.failure != nil:
		r.log.Info("policies can be read again")
	case !r.isConfigured() && (r.readAt.IsZero() || r.unchecked != nil):
		r.log.Info("policies are read from the management API on the broker's host")
	}

	r.readAt = time.Now()
	r.unchecked = nil
	r.up.WithLabelValues().Set(1)

	r.warnings.Clear(unreadable)
	r.warnings.Clear(uncheckedRejects)
	for _, text := range r.cfg.UncheckedWarnings {
		r.warnings.Clear(text)
	}
}

// reportOutage warns of a configured API that fails.
func (r *Reader) reportOutage(err error) {
	if r.readAt.IsZero() {
		r.warnOfUncheckedRejects()
	}

	r.up.WithLabelValues().Set(0)
	r.warnings.Warn(unreadable, "error", err.Error())
}

// reportAbsence handles an API that was not found, or no longer answers where it was found. That is no fault: after
// unaskedMaxAge, the process works as if it had never found one.
func (r *Reader) reportAbsence(ctx context.Context, err error) {
	r.up.Reset()
	if !errors.Is(err, ErrNoAPI) { // another server may take the port
		r.cfg.ManagementSearch().Forget(ctx)
	}

	isNewRefusal := errors.Is(err, management.ErrRefused) && !errors.Is(r.unchecked, management.ErrRefused)
	isReported := r.unchecked != nil && !isNewRefusal
	if isReported || time.Since(r.readAt) < unaskedMaxAge {
		return
	}

	r.unchecked = err
	r.log.Info("policies are unchecked", "why", err.Error())
	for _, text := range r.cfg.UncheckedWarnings {
		r.warnings.Warn(text)
	}

	if !r.readAt.IsZero() {
		for _, guard := range r.guards {
			guard.learnPolicies(nil)
		}
	}
}
