package process

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/dedup/claimtable"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/flow"
	"rabbitonce/proxy/status"
)

// examineInterval is how long a changed setting of the database can go unnoticed.
const examineInterval = 5 * time.Minute

// storeAdviceComponent returns the component that warns of risky settings of the store's server.
func (p *Process) storeAdviceComponent() component {
	table := dedup.TableOf(p.Store)
	if table == nil {
		return component{untilExit: p.logStoreAdvice}
	}

	watch := &databaseWatch{table: table, gate: p.StoreGate, log: p.Log}
	return component{untilDrain: watch.run, report: watch.report}
}

// databaseWatch keeps the warnings about the SQL store's database up to date.
type databaseWatch struct {
	table *claimtable.Table
	gate  *flow.Gate
	log   *slog.Logger

	mu       sync.Mutex
	warnings []claimtable.Warning
}

// run examines the database regularly until ctx ends. It also does so after an outage, which may have been a failover.
func (w *databaseWatch) run(ctx context.Context) {
	for w.gate.Wait(ctx) == nil {
		report, _ := w.table.Examine(ctx) // claims and cleaning report their own errors
		settingsWereRead := report.Product != ""
		if settingsWereRead {
			w.replaceWarnings(report.Warnings)
		}

		sleepUnlessOutage(ctx, w.gate, examineInterval)
	}
}

// replaceWarnings remembers the warnings, and logs the new ones.
func (w *databaseWatch) replaceWarnings(warnings []claimtable.Warning) {
	w.mu.Lock()
	defer w.mu.Unlock()

	for _, warning := range warnings {
		if !slices.Contains(w.warnings, warning) {
			w.log.Warn(warning.String())
		}
	}
	w.warnings = warnings
}

func (w *databaseWatch) report(s *status.Status) {
	w.mu.Lock()
	defer w.mu.Unlock()

	for _, warning := range w.warnings {
		s.Warnings = append(s.Warnings, "store: "+warning.String())
	}
}

// logLastUseOfTable logs if the SQL store's table is new or has been unused for a while. Only the operator knows
// whether that is expected, or records are missing. It must run before this process renews the marker.
func (p *Process) logLastUseOfTable(ctx context.Context) {
	const ordinaryRestart = time.Minute

	if dedup.TableOf(p.Store) == nil || p.StoreGate.Wait(ctx) != nil {
		return
	}

	renewal, err := p.Store.LastRenewal(ctx, config.KeyPrefixes(p.Cfg.Queues)...)
	if err != nil {
		return // the store's gate reports an outage
	}

	if warning := config.UncopiedRecords(p.Cfg, renewal); warning != "" {
		p.Log.Warn(warning)
	}
	if renewal.Age > ordinaryRestart {
		p.Log.Info("the store's table has been unused: if a replica ran since then, its records are missing",
			"since", renewal.At.UTC().Format(time.RFC3339))
	}
}
