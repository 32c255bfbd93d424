// Package message holds a delivery with its state in the pipeline, and names what can follow for it.
package message

import (
	"context"
	"strings"
	"time"

	"go.opentelemetry.io/otel/trace"

	"rabbitonce/dedup"
	"rabbitonce/dedup/id"
	"rabbitonce/proxy/backoff"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/broker/session"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/republish"
)

// Arrival is a delivery that has no handler yet.
type Arrival struct {
	AbortCtx, DrainCtx  context.Context //nolint:containedctx // passed on to the handler's goroutine
	Session             *session.Session
	Delivery            *broker.Delivery
	Delivered           RoutingKeys // see Message
	Received, FirstSeen time.Time
	Position            Position
	Expiry              Expiry
	InWorkQueue         bool
	OnEntered           func() // see MarkEntered; may be nil
}

// Message is a delivery with its state in the pipeline. One goroutine at a time owns it.
type Message struct {
	*broker.Delivery
	Session  *session.Session
	Position Position
	Span     trace.Span // nil without tracing

	// Delivered are the keys that the source queue has for the message. Delivery has those that it was published with.
	Delivered RoutingKeys

	ID          id.ID
	Key         string // of its record; "" without an ID
	Fingerprint id.Fingerprint

	Received  time.Time
	FirstSeen time.Time // kept across wait queues
	Progress
	Job       Job
	onEntered func()
}

// Progress is what a message carries from one attempt to the next.
type Progress struct {
	Expiry    Expiry
	BusySince time.Time       // when a claim first found another holder
	Polls     backoff.Backoff // of a record that another holder has
	Unclaimed dedup.Record    // counts the attempts made without a claim
	DueAt     time.Time       // of the next such attempt
	Lookups   int             // inconclusive ones so far
	Request   Request         // the latest
	Counted   bool            // was claimed or counted as a duplicate, and is not counted again
	Alone     bool            // it joins no batch
}

// Job is the message's part in long work. It stays zero without FORWARD_WORK_MAX.
type Job struct {
	InWorkQueue bool      // the delivery came from there
	Following   bool      // it waits for the job of its ID, and moves only to the work queue
	Attempt     int       // whose job this delivery started; 0 for a duplicate
	AskAt       time.Time // no lookup is repeated before this
	PassedOn    bool      // it moves to the work queue, so that another replica starts it
	NeedsSlot   bool      // a claim was released for lack of a job slot
}

// New returns the message of an arrival, with the state that it had before a wait queue. It has no ID yet.
func New(a *Arrival, queue *config.Queue) *Message {
	m := &Message{Delivery: a.Delivery, Session: a.Session, Position: a.Position, Received: a.Received, FirstSeen: a.FirstSeen}
	m.Expiry, m.Polls, m.Job.InWorkQueue, m.onEntered = a.Expiry, StoreBackoff(), a.InWorkQueue, a.OnEntered
	m.Delivered = a.Delivered
	if a.InWorkQueue { // a reject takes it to the source queue first
		m.Delivered = RoutingKeys{Key: queue.Name}
	}
	m.takeState(queue.Forward.LongWork())
	return m
}

// StoreBackoff spaces polls of a busy record and retries of a failed write.
func StoreBackoff() backoff.Backoff {
	return backoff.Backoff{First: 50 * time.Millisecond, Last: time.Second}
}

// IsEntering reports whether the message has so far waited only for its first worker slot.
func (m *Message) IsEntering() bool { return m.onEntered != nil }

// MarkEntered lets the consumer start a handler for another delivery. It precedes every wait but that for the first worker slot.
func (m *Message) MarkEntered() {
	if entered := m.onEntered; entered != nil {
		m.onEntered = nil
		entered()
	}
}

// DeadID lets a redriven message reopen its dead record.
func (m *Message) DeadID() string {
	deadID, _ := m.Headers[republish.HeaderPrefix+"dead-id"].(string)
	return deadID
}

// KnownHeader marks a dead letter none of whose requests had an unknown outcome. Its value is the letter's dead-id, so the mark does
// not hold for a later letter of an older replica, which copies it.
const KnownHeader = republish.HeaderPrefix + "outcomes-known"

// RedrivenInDoubt reports whether the message is a redriven dead letter that may have had an unknown outcome.
func (m *Message) RedrivenInDoubt() bool {
	return m.DeadID() != "" && m.Headers[KnownHeader] != m.DeadID()
}

// LogID returns the ID as logs show it.
func (m *Message) LogID() string { return ShortID(m.ID.Value) }

// ShortID returns a message ID as logs and listings show it: truncated, and valid UTF-8.
func ShortID(value string) string {
	const maxLength = 200
	if len(value) > maxLength {
		value = value[:maxLength] + "..."
	}
	return strings.ToValidUTF8(value, "?")
}
