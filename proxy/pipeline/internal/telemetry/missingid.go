package telemetry

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/pipeline/internal/message"
	"rabbitonce/proxy/republish"
	"rabbitonce/proxy/status"
)

// missingIDLogInterval is long, because every message of a queue may lack an ID.
const missingIDLogInterval = time.Hour

// missingIDs counts the deliveries that are forwarded without an ID.
type missingIDs struct {
	cfg *dedup.QueueConfig

	mu       sync.Mutex
	count    uint64
	last     time.Time
	loggedAt time.Time
}

// MissingID reports a delivery in which DEDUP_ID_FROM found no ID.
func (j *Telemetry) MissingID(m *message.Message) {
	j.metrics.missingID.Inc()
	if !j.missingIDs.areForwarded() {
		return
	}

	isLineDue := j.missingIDs.add(time.Now())
	if !isLineDue {
		return
	}

	state := j.WithoutID()
	level := slog.LevelWarn
	if state.Chosen {
		level = slog.LevelInfo
	}

	from := j.missingIDs.cfg.IDFrom
	fields := []any{"deliveries", state.Deliveries, "id_from", from.String(), "hint", state.Remedy()}
	if cause := from.Explain(republish.Envelope(m.Delivery)); cause != "" {
		fields = append(fields, "cause", cause)
	}
	j.log.Log(context.Background(), level, "messages without an ID are forwarded without deduplication", fields...)
}

// WithoutID describes the deliveries that were forwarded without an ID. It returns nil if there were none.
func (j *Telemetry) WithoutID() *status.WithoutID {
	ids := &j.missingIDs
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

// areForwarded reports whether such messages are neither hashed nor dead-lettered.
func (ids *missingIDs) areForwarded() bool {
	if ids.cfg.OnMissingID == dedup.MissingDeadletter {
		return ids.cfg.Mode == dedup.ModeObserve
	}
	return ids.cfg.OnMissingID == dedup.MissingForward
}

func (ids *missingIDs) add(now time.Time) (isLineDue bool) {
	ids.mu.Lock()
	defer ids.mu.Unlock()

	ids.count++
	ids.last = now
	if now.Sub(ids.loggedAt) < missingIDLogInterval {
		return false
	}

	ids.loggedAt = now
	return true
}
