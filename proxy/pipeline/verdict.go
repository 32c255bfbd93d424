package pipeline

import (
	"encoding/json"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/republish"
)

// verdictHeader holds the verdict of a message whose dead letter was refused. Being a header, it follows the message into every wait
// queue. The message needs it: its record may be gone when it returns, and never has the service's response.
const verdictHeader = republish.HeaderPrefix + "parked-verdict"

// verdict is a dead letter that has yet to be published. Its JSON is a stored format. Older replicas ignore it, and go by the record.
type verdict struct {
	// Of is the message's firstSeen, which every redrive changes. An older replica leaves the header in its dead letter, and the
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

// setVerdict gives the message a verdict unless it has one, and returns the one in force.
func (m *message) setVerdict(info DeadLetterInfo) verdict {
	if v, ok := m.verdict(); ok {
		return v
	}
	v := verdict{
		Of: m.firstSeen, Refused: time.Now(), Reason: info.Reason.String(), DeadID: info.DeadID, Attempts: info.Attempts, Status: info.Status,
		Problem: republish.Shorten(info.Problem), Response: info.Response, FirstSeen: info.FirstSeen, KeepRecord: info.keepRecord,
	}
	if text, err := json.Marshal(v); err == nil { // it fails only for a time that a publisher has forged
		if m.Headers == nil {
			m.Headers = broker.Table{}
		}
		m.Headers[verdictHeader] = string(text)
	}
	return v
}

// verdict returns the message's verdict. A header that is unreadable, or left from before a redrive, is none.
func (m *message) verdict() (verdict, bool) {
	text, ok := m.Headers[verdictHeader].(string)
	if !ok {
		return verdict{}, false
	}
	v := new(verdict)
	if json.Unmarshal([]byte(text), v) != nil {
		return verdict{}, false
	}
	_, known := dedup.ParseReason(v.Reason)
	return *v, known && v.Of.Equal(m.firstSeen)
}

func (m *message) hasVerdict() bool {
	_, ok := m.verdict()
	return ok
}

func (v verdict) info() DeadLetterInfo {
	reason, _ := dedup.ParseReason(v.Reason)
	return DeadLetterInfo{
		Reason: reason, DeadID: v.DeadID, Attempts: v.Attempts, Status: v.Status, Problem: v.Problem, Response: v.Response,
		FirstSeen: v.FirstSeen, keepRecord: v.KeepRecord,
	}
}
