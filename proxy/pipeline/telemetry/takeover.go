package telemetry

import (
	"time"

	"rabbitonce/proxy/pipeline/message"
)

// TookOver logs and counts the unknown outcome of an attempt whose claim has expired. next names the step that followed.
// This replica has not sent that request, so it is neither in the histogram nor in the share of successes.
func (t *Telemetry) TookOver(m *message.Message, attempt int, next string) {
	t.metrics.takeovers.Inc()

	t.log.Warn("the outcome of a request is unknown: no answer was recorded before its claim expired",
		"id", m.LogID(),
		m.Event.LogFields(),
		"attempt", attempt,
		"next", next)
}

// NoteRepeatAfterTakeover notes that a message was sent after a takeover, although its work may have been done.
func (t *Telemetry) NoteRepeatAfterTakeover() { t.lastRepeatAfterTakeover.Store(new(time.Now().UTC())) }
