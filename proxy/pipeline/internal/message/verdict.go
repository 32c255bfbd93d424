package message

import (
	"encoding/json"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/internal/failure"
	"rabbitonce/proxy/republish"
)

// DeadLetter says why a message was dead-lettered.
type DeadLetter struct {
	Reason     dedup.Reason
	DeadID     string // "" without a dead record, as for a missing ID or a conflict
	Attempts   int
	Status     int    // of the last response; 0 without one
	Problem    string // error of the last attempt
	Response   []byte // beginning of the last response
	FirstSeen  time.Time
	KeepRecord bool // the dead record must stay, as after an unknown outcome

	OutcomesKnown bool // see KnownHeader; decided when the letter is published
}

// Cause returns the reason, with the last status if there was one.
func (l DeadLetter) Cause() string {
	return failure.Failure{Kind: failure.Unsent, Reason: l.Reason, Status: l.Status}.String()
}

// VerdictHeader holds the verdict of a message whose dead letter was refused. Being a header, it follows the message into every wait
// queue. The message needs it: its record may be gone when it returns, and never has the service's response.
// A conflict or a message without an ID has no dead record at all.
const VerdictHeader = republish.HeaderPrefix + "parked-verdict"

// verdict is a dead letter that has yet to be published. Its JSON is a stored format. Older replicas ignore it, and go by the record.
type verdict struct {
	// Of is the message's FirstSeen, which every redrive changes. An older replica leaves the header in its dead letter, and the
	// redriven message must still be processed.
	Of      time.Time `json:"of"`
	Refused time.Time `json:"refused"` // for the first time

	Reason     string    `json:"reason"`
	DeadID     string    `json:"dead_id,omitempty"`
	Attempts   int       `json:"attempts"`
	Status     int       `json:"status,omitempty"`
	Problem    string    `json:"error,omitempty"`
	Response   []byte    `json:"response,omitempty"`
	FirstSeen  time.Time `json:"first_seen"`
	KeepRecord bool      `json:"keep_record,omitempty"`
}

// SetVerdict gives the message a verdict unless it has one, and returns when its dead letter was first refused.
func (m *Message) SetVerdict(l DeadLetter) (refused time.Time) {
	if v := m.verdict(); v != nil {
		return v.Refused
	}
	v := verdict{
		Of: m.FirstSeen, Refused: time.Now(), Reason: l.Reason.String(), DeadID: l.DeadID, Attempts: l.Attempts, Status: l.Status,
		Problem: republish.Shorten(l.Problem), Response: l.Response, FirstSeen: l.FirstSeen, KeepRecord: l.KeepRecord,
	}
	if text, err := json.Marshal(v); err == nil { // it fails only for a time that a publisher has forged
		if m.Headers == nil {
			m.Headers = broker.Table{}
		}
		m.Headers[VerdictHeader] = string(text)
	}
	return v.Refused
}

// Verdict returns the dead letter that the message is owed, or nil.
func (m *Message) Verdict() *DeadLetter {
	v := m.verdict()
	if v == nil {
		return nil
	}
	reason, _ := dedup.ParseReason(v.Reason)
	return &DeadLetter{
		Reason: reason, DeadID: v.DeadID, Attempts: v.Attempts, Status: v.Status, Problem: v.Problem, Response: v.Response,
		FirstSeen: v.FirstSeen, KeepRecord: v.KeepRecord,
	}
}

// verdict ignores a header that is unreadable, or left from before a redrive.
func (m *Message) verdict() *verdict {
	text, ok := m.Headers[VerdictHeader].(string)
	if !ok {
		return nil
	}
	v := new(verdict)
	err := json.Unmarshal([]byte(text), v)
	if _, known := dedup.ParseReason(v.Reason); err != nil || !known || !v.Of.Equal(m.FirstSeen) {
		return nil
	}
	return v
}
