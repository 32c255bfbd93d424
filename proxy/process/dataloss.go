package process

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"rabbitonce/dedup"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/flow"
	"rabbitonce/proxy/output/logging"
	"rabbitonce/proxy/output/remedy"
	"rabbitonce/proxy/output/warning"
	"rabbitonce/proxy/status"
)

const (
	// markInterval is how often the markers are renewed. A rollback of the store by less than this may go unnoticed.
	markInterval = 5 * time.Second
	// markFailures is the number of failed renewals in a row that is logged. Fewer are the beginning of an outage, which
	// the store's gate reports.
	markFailures = 4
	// evictionLogInterval limits the log lines about evictions, because a full server evicts keys all the time.
	evictionLogInterval = time.Hour
	// restoreLogInterval limits the log lines about records that were written again, for the same reason.
	restoreLogInterval = time.Minute
)

// markFunc renews the store's marker for each key prefix, and returns what the markers show. See dedup.Store.Mark.
type markFunc func(ctx context.Context, prefixes ...string) (dedup.Marker, error)

// lossWatch reports when the store has lost records, which it notices by markers in the store.
type lossWatch struct {
	mark      markFunc
	log       *slog.Logger
	warnings  *warning.Board
	prefixes  []string
	retention time.Duration // the longest of all queues; after it, the lost records would have expired anyway

	latest atomic.Pointer[status.StoreLoss] // nil if there was no loss

	// Owned by run.
	failuresInARow int
	restored       int // the records written again that the log has reported
	restoreLog     logging.Throttle
	evictionLog    logging.Throttle
}

// newLossWatch returns a watch over the distinct key prefixes of the queues.
func newLossWatch(mark markFunc, queues []config.Queue, log *slog.Logger, warnings *warning.Board) *lossWatch {
	w := &lossWatch{mark: mark, log: log, warnings: warnings, prefixes: config.KeyPrefixes(queues)}
	w.evictionLog.Interval = evictionLogInterval
	w.restoreLog.Interval = restoreLogInterval
	for _, queue := range queues {
		w.retention = max(w.retention, queue.Dedup.Retention)
	}
	return w
}

// gauge returns the metric of the latest loss. It is a timestamp and not a counter, so that a replica that starts after
// the loss reports it too.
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
		marker := w.renewMarkers(ctx)
		w.recordLoss(marker)
		w.logRestored(marker.Restored)

		if w.failuresInARow > 0 {
			closeIfProbeFails(ctx, store)
		}

		sleepUnlessOutage(ctx, store, markInterval)
	}
}

// closeIfProbeFails closes the gate of a store that refuses claims. While the queues are idle, nothing else would
// notice a store that has turned read-only, because it still answers pings.
func closeIfProbeFails(ctx context.Context, store *flow.Gate) {
	probeCtx, cancel := context.WithTimeout(ctx, store.Timeout)
	defer cancel()

	err := store.Probe(probeCtx)
	shuttingDown := ctx.Err() != nil
	if err != nil && !shuttingDown {
		store.Close(err)
	}
}

// sleepUnlessOutage returns after the interval, when an outage begins, or when ctx ends.
func sleepUnlessOutage(ctx context.Context, gate *flow.Gate, interval time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, interval)
	defer cancel()

	_ = gate.WaitOutage(ctx, 0) // 0: an outage of any length
}

// renewMarkers writes the markers to the store, and returns what they show. It warns if that keeps failing.
func (w *lossWatch) renewMarkers(ctx context.Context) dedup.Marker {
	const unwritable = "the store's marker cannot be written, so a loss of records would go unnoticed"

	ctx, cancel := context.WithTimeout(ctx, dedup.CallTimeout)
	defer cancel()

	marker, err := w.mark(ctx, w.prefixes...)
	if err == nil {
		w.failuresInARow = 0
		w.warnings.Clear(unwritable)
		return marker
	}

	w.failuresInARow++
	if w.failuresInARow >= markFailures {
		w.warnings.Warn(unwritable, "error", err)
	}
	return marker
}

// recordLoss remembers and logs the loss of records that a marker shows, if it is new. Evictions are logged at most
// once in evictionLogInterval.
func (w *lossWatch) recordLoss(marker dedup.Marker) {
	previous := w.latest.Load()
	alreadyKnown := previous != nil && !marker.Lost.After(previous.At)
	if marker.Lost.IsZero() || alreadyKnown {
		return
	}

	w.latest.Store(&status.StoreLoss{At: marker.Lost.UTC(), Cause: marker.Cause})
	tooOldToMatter := w.current() == nil // the lost records would have expired by now
	if tooOldToMatter {
		return
	}

	if marker.Cause == "evicted" { // a full server evicts keys all the time
		_, mayLog := w.evictionLog.Admit()
		if !mayLog {
			return
		}
	}

	w.log.Error("the store lost records: finished messages that arrive again can be processed again",
		"cause", marker.Cause, "noticed", marker.Lost.UTC().Format(time.RFC3339), "hint", remedy.Text("run `rabbitonce check`"))
}

// logRestored logs how many records have been written again since its last line. total counts from the start.
func (w *lossWatch) logRestored(total int) {
	if total <= w.restored {
		return
	}

	if _, mayLog := w.restoreLog.Admit(); mayLog {
		w.log.Warn("recent records were missing from the store, and were written again", "count", total-w.restored)
		w.restored = total
	}
}

func (w *lossWatch) report(s *status.Status) { s.StoreLoss = w.current() }

// current returns the latest loss for as long as it can cause messages to be processed again, and otherwise nil.
func (w *lossWatch) current() *status.StoreLoss {
	if loss := w.latest.Load(); loss != nil && time.Since(loss.At) < w.retention {
		return loss
	}
	return nil
}
