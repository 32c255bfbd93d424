package telemetry

import (
	"rabbitonce/proxy/internal/request/duplicaterun"
	"rabbitonce/proxy/pipeline/internal/message"
)

// watchDuplicates warns of a long run of duplicates. Redeliveries and copies do not count, because every crash leaves some.
func (t *Telemetry) watchDuplicates(m *message.Message, outcome message.Outcome) {
	if outcome == message.Done || outcome == message.Unrecorded {
		t.DuplicateRun.NoteSuccess()
	}
	if outcome != message.Duplicate || m.SeenBefore {
		return
	}

	begins := t.DuplicateRun.NoteDuplicate()
	if begins {
		t.log.Warn("many messages in a row were skipped as duplicates",
			"in_a_row", duplicaterun.MinLength, "id", m.LogID(), "hint", duplicaterun.Remedy.ForQueue(t.cfg.Name))
	}
}
