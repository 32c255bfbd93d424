package process

import (
	"context"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"rabbitonce/dedup"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/flow"
	"rabbitonce/proxy/status"
)

const (
	// markInterval is also the least that a rollback must cover to be noticed for certain.
	markInterval = 5 * time.Second
	// markFailures in a row are logged. Fewer are the beginning of an outage, which the gate reports.
	markFailures = 4
	// evictionLogInterval is needed because a full server evicts keys all the time.
	evictionLogInterval = time.Hour
)

// lossWatch reports when the store has lost records. It never holds back a message.
type lossWatch struct {
	mark      func(ctx context.Context, prefixes ...string) (dedup.Marker, error)
	log       *slog.Logger
	prefixes  []string
	retention time.Duration                    // the longest; after it, the lost records would have expired anyway
	latest    atomic.Pointer[status.StoreLoss] // nil if there was none

	// Owned by run.
	failures       int
	evictionLogged time.Time
}

func newLossWatch(mark func(context.Context, ...string) (dedup.Marker, error), queues []config.Queue, log *slog.Logger) *lossWatch {
	w := &lossWatch{mark: mark, log: log}
	for _, q := range queues {
		w.prefixes, w.retention = append(w.prefixes, q.Dedup.Prefix), max(w.retention, q.Dedup.Retention)
	}
	slices.Sort(w.prefixes)
	w.prefixes = slices.Compact(w.prefixes)
	return w
}

// gauge is a time and no counter, so that a replica that starts after the loss reports it too.
func (w *lossWatch) gauge() prometheus.Collector {
	return prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "rabbitonce_store_loss_timestamp_seconds",
		Help: "When the store was last found to have lost records; 0 if not within DEDUP_RETENTION.",
	}, func() float64 {
		if loss := w.current(); loss != nil {
			return float64(loss.At.Unix())
		}
		return 0
	})
}

// run renews the markers regularly, and at once after an outage, until ctx ends.
func (w *lossWatch) run(ctx context.Context, store *flow.Gate) {
	for store.Wait(ctx) == nil {
		w.look(ctx)
		pause, cancel := context.WithTimeout(ctx, markInterval)
		_ = store.WaitOutage(pause, 0)
		cancel()
	}
}

func (w *lossWatch) look(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, flow.ProbeTimeout)
	defer cancel()
	marker, err := w.mark(ctx, w.prefixes...)
	if err == nil {
		w.failures = 0
	} else if w.failures++; w.failures == markFailures {
		w.log.Warn("the store's marker cannot be written, so a loss of records would go unnoticed", "error", err)
	}
	if known := w.latest.Load(); marker.Lost.IsZero() || known != nil && !marker.Lost.After(known.At) {
		return
	}
	w.latest.Store(&status.StoreLoss{At: marker.Lost.UTC(), Cause: marker.Cause})
	evicted := marker.Cause == "evicted"
	if w.current() == nil || evicted && time.Since(w.evictionLogged) < evictionLogInterval {
		return
	}
	if evicted {
		w.evictionLogged = time.Now()
	}
	w.log.Error("the store lost records: finished messages that arrive again are processed again",
		"cause", marker.Cause, "noticed", marker.Lost.UTC().Format(time.RFC3339), "hint", "run rabbitonce check")
}

func (w *lossWatch) report(s *status.Status) { s.StoreLoss = w.current() }

// current returns the latest loss while it can cause repeats, or nil.
func (w *lossWatch) current() *status.StoreLoss {
	if loss := w.latest.Load(); loss != nil && time.Since(loss.At) < w.retention {
		return loss
	}
	return nil
}
