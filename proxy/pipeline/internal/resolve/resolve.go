// Package resolve finds out what became of a request with an unknown outcome: by a lookup, or from the service's table.
package resolve

import (
	"context"
	"log/slog"

	"github.com/prometheus/client_golang/prometheus/promauto"

	"rabbitonce/forward"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/pipeline/internal/delivery"
	"rabbitonce/proxy/pipeline/internal/service"
	"rabbitonce/proxy/status"
	"rabbitonce/proxy/table"
	"rabbitonce/proxy/table/resolver"
)

// Lookup asks FORWARD_LOOKUP_URL.
type Lookup struct{ Service *service.Service }

// Resolve implements delivery.Resolver.
func (l Lookup) Resolve(ctx, _ context.Context, q delivery.Question) (forward.Finding, error) {
	return l.Service.Lookup(ctx, q.Message.ID.Value)
}

// Provisional implements delivery.Resolver. The service promises that no earlier request is still running.
func (Lookup) Provisional() bool { return false }

// Table reads the service's table.
type Table struct {
	cfg    *config.Queue
	reader *resolver.Resolver
}

// NewTable registers the table's metrics. It connects to nothing.
func NewTable(cfg *config.Queue, pool *table.Pool, log *slog.Logger, metrics promauto.Factory) (*Table, error) {
	t, err := table.New(pool, cfg.Table, forward.SentQueue(cfg.Name))
	if err != nil {
		return nil, err
	}
	return &Table{cfg: cfg, reader: resolver.New(t, cfg.Name, log, metrics)}, nil
}

// Resolve implements delivery.Resolver.
func (t *Table) Resolve(ctx, drainCtx context.Context, q delivery.Question) (forward.Finding, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(drainCtx, func() { cancel(context.Cause(drainCtx)) })()
	m := q.Message
	outcome := resolver.Outcome{
		Key: forward.SentKey(m.ID.Value), FirstClaimed: q.Record.FirstClaimed.UnixMilli(), Requests: q.Requests, SilentSince: q.SilentSince,
	}
	if q.Requests == 0 { // each claim of a redriven message restarts FirstClaimed, until one sends a request
		outcome.FirstClaimed, outcome.DeadID = 0, m.DeadID()
	}
	switch finding, err := t.reader.Resolve(ctx, outcome, t.cfg.Retry.Backoff.Step(m.Lookups+1)); finding {
	case table.Done:
		return forward.FoundDone, nil
	case table.NotDone:
		return forward.NeverDone, nil
	case table.Open:
		return forward.StillWorking, nil
	default:
		return forward.NoAnswer, err
	}
}

// Provisional implements delivery.Resolver. A request that has not reached the table yet may still do the work.
func (*Table) Provisional() bool { return true }

// Blocks reports whether the table has yet to pass its first examination.
func (t *Table) Blocks() bool { return !t.reader.Examined() }

// Wait waits for that examination.
func (t *Table) Wait(ctx context.Context) error { return t.reader.WaitExamined(ctx) }

// Run examines the table until drainCtx ends.
func (t *Table) Run(_, drainCtx context.Context) { t.reader.Run(drainCtx) }

// AddStatus adds the table's part of /status.
func (t *Table) AddStatus(s *status.Queue) { s.Table = t.reader.Status() }
