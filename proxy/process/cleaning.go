package process

import (
	"log/slog"
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"rabbitonce/proxy/status"
)

const (
	// lastingCleaningFailures is the number of failures in a row that is reported. Fewer are a short outage, which the
	// store's gate reports.
	lastingCleaningFailures = 3
	cleaningLogEvery        = 60 // failures

	cleaningFails = "expired records cannot be removed, so the store's table grows"
)

// cleaningWatch reports when the cleaning of the store's table keeps failing. It is safe for concurrent use.
type cleaningWatch struct {
	log   *slog.Logger
	gauge prometheus.Gauge

	mu             sync.Mutex
	failuresInARow int
	lastErr        error
}

func newCleaningWatch(log *slog.Logger) *cleaningWatch {
	gauge := prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "rabbitonce_store_cleaning_failures",
		Help: "How many cleanings of the SQL store's table have failed in a row.",
	})
	return &cleaningWatch{log: log, gauge: gauge}
}

// record takes the result of one cleaning.
func (w *cleaningWatch) record(err error) {
	w.mu.Lock()
	defer w.mu.Unlock()

	w.lastErr = err
	if err == nil {
		w.failuresInARow = 0
	} else {
		w.failuresInARow++
	}
	w.gauge.Set(float64(w.failuresInARow))

	if w.failuresInARow%cleaningLogEvery == lastingCleaningFailures {
		w.log.Warn(cleaningFails, "error", err)
	}
}

func (w *cleaningWatch) report(s *status.Status) {
	w.mu.Lock()
	defer w.mu.Unlock()

	if w.failuresInARow >= lastingCleaningFailures {
		s.Warnings = append(s.Warnings, cleaningFails+": "+w.lastErr.Error())
	}
}
