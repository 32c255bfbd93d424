package message

import (
	"encoding/json"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/broker/republish"
	"rabbitonce/proxy/status/unknown"
)

// DeadLetter says why a message was dead-lettered.
type DeadLetter struct {
	Reason     dedup.Reason
	DeadID     string // "" without a dead record, as for a missing ID or a conflict
	Attempts   int
	Status     int    // the status of the last response; 0 without a response
	Problem    string // the error of the last attempt
	Response   []byte // the beginning of the last response
	FirstSeen  time.Time
	KeepRecord bool // the dead record must stay, as after an unknown outcome
	InDoubt    bool // see failure.ReasonName
	NotFound   bool // see republish.NotFoundHeader

	OutcomesKnown bool // see OutcomesKnownHeader; set when the dead letter is published

	WhyUnknown unknown.Cause // for the advice of this replica; not stored
}

// PendingDeadLetterHeader holds the pending dead letter of a message after the broker has refused that dead letter. As a header,
// it follows the message into every wait queue.
//
// The record cannot serve for this. It may be gone when the message returns, and it never has the service's response.
// A conflict or a message without an ID has no dead record at all.
const PendingDeadLetterHeader = republish.HeaderPrefix + "parked-verdict"

// storedDeadLetter is a dead letter that has yet to be published. Its JSON is a stored format.
type storedDeadLetter struct {
	// MessageFirstSeen ties the dead letter to Message.FirstSeen, which every redrive changes. A stored dead letter may
	// still have the header, and the redriven message must still be processed.
	MessageFirstSeen time.Time `json:"of"`
	FirstRefused     time.Time `json:"refused"`

	Reason     string    `json:"reason"`
	DeadID     string    `json:"dead_id,omitempty"`
	Attempts   int       `json:"attempts"`
	Status     int       `json:"status,omitempty"`
	Problem    string    `json:"error,omitempty"`
	Response   []byte    `json:"response,omitempty"`
	FirstSeen  time.Time `json:"first_seen"`
	KeepRecord bool      `json:"keep_record,omitempty"`
	InDoubt    bool      `json:"in_doubt,omitempty"`
	NotFound   bool      `json:"not_found,omitempty"`
}

// SetPendingDeadLetter stores a dead letter that the broker has refused in the message's headers. It never replaces an
// earlier pending dead letter, and returns the time of the first refusal.
func (m *Message) SetPendingDeadLetter(deadLetter DeadLetter) (firstRefused time.Time) {
	if existing := m.readPending(); existing != nil {
		return existing.FirstRefused
	}

	now := time.Now()
	text, err := json.Marshal(storedDeadLetter{
		MessageFirstSeen: m.FirstSeen,
		FirstRefused:     now,
		Reason:           deadLetter.Reason.String(),
		DeadID:           deadLetter.DeadID,
		Attempts:         deadLetter.Attempts,
		Status:           deadLetter.Status,
		Problem:          republish.Shorten(deadLetter.Problem),
		Response:         deadLetter.Response,
		FirstSeen:        deadLetter.FirstSeen,
		KeepRecord:       deadLetter.KeepRecord,
		InDoubt:          deadLetter.InDoubt,
		NotFound:         deadLetter.NotFound,
	})
	if err != nil {
		return now // encoding fails only for an out-of-range time, which must come from a forged header
	}

	if m.Headers == nil {
		m.Headers = broker.Table{}
	}
	m.Headers[PendingDeadLetterHeader] = string(text)
	return now
}

// PendingDeadLetter returns the dead letter that SetPendingDeadLetter has stored and that has yet to be published, or nil.
func (m *Message) PendingDeadLetter() *DeadLetter {
	stored := m.readPending()
	if stored == nil {
		return nil
	}

	reason, _ := dedup.ParseReason(stored.Reason) // readPending has checked it
	return &DeadLetter{
		Reason:     reason,
		DeadID:     stored.DeadID,
		Attempts:   stored.Attempts,
		Status:     stored.Status,
		Problem:    stored.Problem,
		Response:   stored.Response,
		FirstSeen:  stored.FirstSeen,
		KeepRecord: stored.KeepRecord,
		InDoubt:    stored.InDoubt,
		NotFound:   stored.NotFound,
	}
}

// readPending decodes PendingDeadLetterHeader. It returns nil if the header is missing, unreadable, or left from before a redrive.
func (m *Message) readPending() *storedDeadLetter {
	text, ok := m.Headers[PendingDeadLetterHeader].(string)
	if !ok {
		return nil
	}

	stored := new(storedDeadLetter)
	if err := json.Unmarshal([]byte(text), stored); err != nil {
		return nil
	}

	_, knownReason := dedup.ParseReason(stored.Reason)
	redrivenSince := !stored.MessageFirstSeen.Equal(m.FirstSeen) // a redrive resets FirstSeen
	if !knownReason || redrivenSince {
		return nil
	}
	return stored
}
