package delivery

import "rabbitonce/dedup"

// A message can outlive its record: the store loses it, or the message moves to a broker whose replicas name their
// records differently. So a message remembers an unknown outcome itself, in Message.InDoubt. Its requests are flagged,
// and a resolver is asked first, until a lookup answers "never done". Its counts start again.

// noteDoubt compares what the record and the message know of unknown outcomes.
func (a *Attempt) noteDoubt() {
	claim := &a.Claim
	m := a.Message

	if claim.Record.EverUnknown {
		m.InDoubt = true
		return
	}

	recordIsNew := claim.Verdict == dedup.Claimed && claim.Record.Attempts == 1
	if m.InDoubt && recordIsNew {
		a.deliverer.Telemetry.RecordLost(m)
	}
}
