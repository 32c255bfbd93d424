package telemetry

import (
	"cmp"
	"strconv"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/forward"
	"rabbitonce/proxy/pipeline/message"
	"rabbitonce/proxy/status"
	"rabbitonce/proxy/status/symptom"
)

// This file tells package symptom what happens to unfinished messages. A message that succeeds at its first attempt
// passes only two tests of Progress.IsTracked.

// Arrived tracks a message whose copy says that it is unfinished. A message that follows a job is left to JobSeen.
func (t *Telemetry) Arrived(m *message.Message) {
	if m.Progress.IsTracked() && !m.Job.Following {
		t.hold(m)
	}
}

// FoundUnfinished tracks a message whose claim has found earlier attempts without a result.
func (t *Telemetry) FoundUnfinished(m *message.Message, claim dedup.Claim) {
	m.Progress.NoteClaim(claim)
	t.hold(m)
}

// JobSeen tracks a message that follows a job, unless the job runs and reports on time.
func (t *Telemetry) JobSeen(m *message.Message, stored dedup.Sighting) {
	isUnfinished := stored.Record.State == dedup.StateWaiting || stored.Record.State == dedup.StateProcessing

	switch {
	case isUnfinished && !stored.Live():
		m.Progress.NoteRecord(stored.Record, stored.Now)
		t.hold(m)
	case m.Progress.IsTracked():
		t.symptoms.Finish(trackingKey(m))
	}
}

// WillRetry tracks a message whose request has led to a retry of this class. claim is zero if there was none.
func (t *Telemetry) WillRetry(m *message.Message, claim dedup.Claim, result forward.Result, class dedup.WaitClass) {
	if claim.Lease == nil {
		m.Progress.NoteUnclaimed(m.FirstSeen)
	} else {
		m.Progress.NoteRequest(claim, cmp.Or(m.Request.Since, time.Now()))
	}

	refused := m.Progress.NoteRetry(result, class)
	if refused {
		t.refusals.Add(1)
	}
	t.hold(m)
}

func (t *Telemetry) hold(m *message.Message) { t.symptoms.Hold(trackingKey(m), m.Progress) }

// release notes that a delivery has left this process.
func (t *Telemetry) release(m *message.Message, outcome message.Outcome) {
	switch {
	case outcome == message.Moved: // even an untracked message shows that its wait queue is in use
		t.symptoms.Park(trackingKey(m), m.WaitStep)
	case !m.Progress.IsTracked():
	case outcome == message.Returned:
		t.symptoms.Park(trackingKey(m), 0)
	default:
		t.symptoms.Finish(trackingKey(m))
	}
}

// trackingKey returns the key of a message's record. A message without an ID goes by its first arrival.
func trackingKey(m *message.Message) string {
	if m.Key != "" {
		return m.Key
	}
	return strconv.FormatInt(m.FirstSeen.UnixNano(), 10)
}

// RequestTotals returns the counts behind the share of requests that succeed.
func (t *Telemetry) RequestTotals() symptom.Totals {
	counts := t.Counts()
	rejected := t.metrics.deadLetters[dedup.ReasonRejected].value()

	return symptom.Totals{
		Succeeded: counts[status.TallyDone] + t.metrics.deliveries[message.Unrecorded].value(),
		Failed:    counts[status.TallyFailed] + t.outcomes.unknown.Load() + rejected + t.refusals.Load(),

		SlotFailures: t.slotFailures.Load(),
		SlotTime:     time.Duration(t.slotTime.Load()),
	}
}
