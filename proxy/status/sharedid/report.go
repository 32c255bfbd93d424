package sharedid

import (
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/output"
	"rabbitonce/proxy/output/remedy"
)

// Handling is what a queue does with a message whose ID another message has used.
type Handling string

// The handlings.
const (
	DeadLettered Handling = "dead-lettered"
	Rejected     Handling = "rejected" // DEADLETTER_MODE=reject
	Copied       Handling = "copied"   // DEDUP_MODE=observe: sent, with a copy among the dead letters
	Sent         Handling = "sent"     // both modes: sent, without a copy
)

// HandlingOf returns the handling that a queue's settings lead to.
func HandlingOf(cfg *config.Queue) Handling {
	observes := cfg.Dedup.Mode == dedup.ModeObserve
	rejects := cfg.DeadLetterMode == config.DeadLetterByReject

	switch {
	case observes && rejects:
		return Sent
	case observes:
		return Copied
	case rejects:
		return Rejected
	default:
		return DeadLettered
	}
}

// Report describes the messages of a queue whose ID another message had used, since the start.
type Report struct {
	OtherBody uint64    `json:"other_body"`
	OtherKind uint64    `json:"other_kind"` // the same body, but another routing key or type
	Last      time.Time `json:"last"`
	Handling  Handling  `json:"handling"`
	Cure      string    `json:"id_from,omitempty"` // a DEDUP_ID_FROM that tells them apart, if one is known
}

// Effect says what happens to the messages.
func (r *Report) Effect() string {
	const sent = "The later ones are sent with the used Idempotency-Key, so a service that stores keys skips their work. "
	const unseen = " If another consumer took one of the messages, rabbitonce sees no conflict, and keeps no dead letter."

	switch r.Handling {
	case Copied:
		return sent + "The dead letters keep a copy of each, with the reason conflict-sent or conflict-unknown, " +
			"except during an alarm of the broker." + unseen
	case Sent:
		return sent + "With DEADLETTER_MODE=reject, no copy is kept." + unseen
	default:
		return "The later ones become dead letters, without a request." + unseen
	}
}

// Remedy names the first step, and the setting that ends the conflicts. The repeats of an event come first, because
// every later step would do their work again.
func (r *Report) Remedy() remedy.Text {
	var text remedy.Text
	if r.Handling != Sent {
		text = "First discard the dead letters that only repeat an event, such as a resend, a duplicate under a second routing key, " +
			"or the original of a corrected message: a new ID would repeat their work. "
	}

	const page = output.ManualAddress + "docs/2-adopt/conflicts.md"
	if r.Cure == "" {
		return text + "If different events share an ID, give them IDs of their own, as " + page + "#conflicts describes."
	}
	return text + "If different events share an ID, change to DEDUP_ID_FROM=" + remedy.Prose(r.Cure) +
		" by the steps in " + page + "#changing-the-id."
}
