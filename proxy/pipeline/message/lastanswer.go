package message

import (
	"encoding/json"
	"time"

	"rabbitonce/forward"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/broker/republish"
	"rabbitonce/proxy/output"
)

// LastAnswerHeader carries a message's last answer through a wait queue. Nothing is sent sooner without it, so it may be dropped.
const LastAnswerHeader = republish.HeaderPrefix + "parked-answer"

// lastAnswer is how a message's latest request ended. A lookup can put off the dead letter to a later attempt, which
// makes no request and may run in another replica. Its JSON is a stored format.
type lastAnswer struct {
	// MessageFirstSeen exposes a header from before a redrive, which a stored dead letter may still have.
	MessageFirstSeen time.Time `json:"of"`

	Status   int    `json:"status,omitempty"`
	Problem  string `json:"error,omitempty"`
	Response []byte `json:"response,omitempty"`

	EarlySearch time.Time `json:"search,omitzero"` // see Message.EarlySearch
}

// RememberAnswer keeps the result of a request for AddLastAnswer.
func (m *Message) RememberAnswer(result forward.Result) {
	m.lastAnswer = &lastAnswer{
		MessageFirstSeen: m.FirstSeen,
		Status:           result.Status,
		Problem:          republish.Shorten(output.ErrText(result.Err)),
		Response:         result.Response(),
	}
}

// HasLastAnswer reports whether the message remembers the result of a request.
func (m *Message) HasLastAnswer() bool { return m.lastAnswer != nil }

// EarlySearch returns when the message may search for the work of its latest request, although its record still waits.
// It is zero if no such search is to come.
func (m *Message) EarlySearch() time.Time {
	if m.lastAnswer == nil {
		return time.Time{}
	}
	return m.lastAnswer.EarlySearch
}

// SetEarlySearch sets the result of EarlySearch, until the next RememberAnswer. It has no effect before the first.
func (m *Message) SetEarlySearch(at time.Time) {
	if m.lastAnswer != nil {
		m.lastAnswer.EarlySearch = at
	}
}

// AddLastAnswer gives the remembered answer, if there is one, to a dead letter that follows no request of its own.
func (m *Message) AddLastAnswer(deadLetter *DeadLetter) {
	if m.lastAnswer == nil {
		return
	}

	deadLetter.Status = m.lastAnswer.Status
	deadLetter.Problem = m.lastAnswer.Problem
	deadLetter.Response = m.lastAnswer.Response
}

func (m *Message) writeLastAnswer(headers broker.Table) {
	if m.lastAnswer == nil {
		return
	}

	text, err := json.Marshal(m.lastAnswer)
	if err == nil { // encoding fails only for an out-of-range time, which must come from a forged header
		headers[LastAnswerHeader] = string(text)
	}
}

// takeLastAnswer reads and removes LastAnswerHeader. It ignores an unreadable one.
func (m *Message) takeLastAnswer() {
	text, found := m.Headers[LastAnswerHeader].(string)
	if !found {
		return
	}
	delete(m.Headers, LastAnswerHeader)

	stored := new(lastAnswer)
	err := json.Unmarshal([]byte(text), stored)
	if err == nil && stored.MessageFirstSeen.Equal(m.FirstSeen) {
		m.lastAnswer = stored
	}
}
