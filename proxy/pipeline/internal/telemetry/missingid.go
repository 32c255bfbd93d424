package telemetry

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/internal/base/logthrottle"
	"rabbitonce/proxy/pipeline/internal/message"
	"rabbitonce/proxy/republish"
	"rabbitonce/proxy/status"
)

// missingIDLogInterval is long, because every message of a queue may lack an ID.
const missingIDLogInterval = time.Hour

// missingIDs counts the deliveries that are forwarded without an ID.
type missingIDs struct {
	cfg *dedup.QueueConfig
	log logthrottle.Throttle

	mu    sync.Mutex
	count uint64
	last  time.Time
}

// MissingID counts a delivery in which DEDUP_ID_FROM found no ID. If such messages are forwarded without
// deduplication, it also logs that once an hour.
func (t *Telemetry) MissingID(m *message.Message) {
	t.metrics.missingID.Inc()
	if !t.missingIDs.areForwarded() {
		return
	}

	t.missingIDs.add(time.Now())
	_, mayLog := t.missingIDs.log.Admit()
	if !mayLog {
		return
	}

	state := t.WithoutID()
	level := slog.LevelWarn
	if state.Chosen { // the operator has set DEDUP_ON_MISSING_ID=forward
		level = slog.LevelInfo
	}

	from := t.missingIDs.cfg.IDFrom
	fields := []any{"deliveries", state.Deliveries, "id_from", from.String(), "hint", state.Remedy()}
	if cause := from.Explain(republish.Envelope(m.Delivery)); cause != "" {
		fields = append(fields, "cause", cause)
	}
	t.log.Log(context.Background(), level, "messages without an ID are forwarded without deduplication", fields...)
}

// WithoutID describes the deliveries that were forwarded without an ID. It returns nil if there were none.
func (t *Telemetry) WithoutID() *status.WithoutID {
	ids := &t.missingIDs
	ids.mu.Lock()
	defer ids.mu.Unlock()

	if ids.count == 0 {
		return nil
	}
	return &status.WithoutID{
		Deliveries: ids.count,
		Last:       ids.last,
		Chosen:     ids.cfg.OnMissingID == dedup.MissingForward,
	}
}

// areForwarded reports whether messages without an ID go to the service as they are, neither hashed nor dead-lettered.
func (ids *missingIDs) areForwarded() bool {
	if ids.cfg.OnMissingID == dedup.MissingDeadletter {
		return ids.cfg.Mode == dedup.ModeObserve
	}
	return ids.cfg.OnMissingID == dedup.MissingForward
}

// add counts a delivery.
func (ids *missingIDs) add(now time.Time) {
	ids.mu.Lock()
	defer ids.mu.Unlock()

	ids.count++
	ids.last = now
}
