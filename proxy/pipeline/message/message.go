// Package message holds a delivery with its state in the pipeline, and defines what can happen to it next.
package message

import (
	"context"
	"strings"
	"time"

	"go.opentelemetry.io/otel/trace"

	"rabbitonce/dedup"
	"rabbitonce/dedup/id"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/broker/republish"
	"rabbitonce/proxy/broker/session"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/status/symptom"
	"rabbitonce/proxy/wait"
)

// Arrival is a delivery that has no handler yet. [Message] documents the fields that both types have.
type Arrival struct {
	AbortCtx    context.Context // passed on to the handler's goroutine
	DrainCtx    context.Context // passed on to the handler's goroutine
	Session     *session.Session
	Delivery    *broker.Delivery
	Delivered   RoutingKeys
	Received    time.Time
	FirstSeen   time.Time
	Position    Position
	Expiry      Expiry
	Interrupted *Message // the message of this arrival before a pause interrupted it; usually nil
	InWorkQueue bool
	SeenBefore  bool
	OnEntered   func() // called by Message.MarkEntered; may be nil
}

// Message is a delivery with its state in the pipeline. One goroutine at a time owns it.
type Message struct {
	*broker.Delivery
	Session  *session.Session // the session that brought the delivery; no other can settle it
	Position Position
	Span     trace.Span // nil without tracing

	// Delivered holds the routing keys that the source queue has for the message. The embedded Delivery has the keys
	// with which the message was first published.
	Delivered RoutingKeys

	ID          id.ID
	Key         string // the key of the message's record in the store; "" without an ID
	Fingerprint id.Fingerprint
	Kind        id.KindTag
	Event       id.Event

	Received  time.Time // when this delivery arrived
	FirstSeen time.Time // when the message first arrived; kept across wait queues

	Progress symptom.Progress // from when the message is late; kept across wait queues
	WaitStep time.Duration    // the TTL of the wait queue that has taken a copy; 0 if none has

	// What the message carries from one attempt to the next:
	Expiry        Expiry
	BusySince     time.Time    // when a claim first found another holder
	Polls         wait.Backoff // the delays between polls of a record that another holder has
	Unclaimed     dedup.Record // counts the attempts made without a claim
	DueAt         time.Time    // when the next attempt without a claim is due
	Lookups       int          // counts the inconclusive lookups
	Request       Request      // the latest POST
	Counted       bool         // the message was claimed or counted as a duplicate, and is not counted again
	WasGranted    bool         // this delivery has had a claim, so no earlier one is lost: see delivery/dataloss_claim.go
	SeenBefore    bool         // the delivery is a redelivery, a copy from a wait queue or a redrive
	InDoubt       bool         // a request had an unknown outcome; known even if the record is lost
	Alone         bool         // the message must not join a batch
	MissedBatches uint8        // how many batches were sent without the message, although it had joined them
	Job           Job

	// DeferredAttempt is the number of the latest request, if the service has deferred it after an earlier failure.
	DeferredAttempt int
	// OwnWait names the latest wait if `retry-now` may shorten it, and the record does not show that.
	OwnWait dedup.WaitID

	lastAnswer *lastAnswer // nil until RememberAnswer
	onEntered  func()      // nil after MarkEntered
}

// Job is a message's state in long work. It stays zero without FORWARD_WORK_MAX.
type Job struct {
	InWorkQueue bool      // the delivery came from the work queue
	Following   bool      // the message waits for the job of its ID, and moves only to the work queue
	Attempt     int       // the attempt in which this message started the job; 0 for a duplicate
	NextLookup  time.Time // no lookup is repeated before this time
	PassedOn    bool      // the message moves to the work queue, so that another replica starts its job
	NeedsSlot   bool      // a claim was released for lack of a job slot
}

// New returns the message of an arrival. A copy from a wait queue or the work queue gets its earlier state back. The
// message has no ID yet.
func New(arrival *Arrival, queue *config.Queue) *Message {
	m := &Message{
		Delivery:   arrival.Delivery,
		Session:    arrival.Session,
		Position:   arrival.Position,
		Delivered:  arrival.Delivered,
		Received:   arrival.Received,
		FirstSeen:  arrival.FirstSeen,
		Expiry:     arrival.Expiry,
		SeenBefore: arrival.SeenBefore,
		Polls:      StoreBackoff(),
		onEntered:  arrival.OnEntered,
	}
	if arrival.InWorkQueue {
		m.Job.InWorkQueue = true

		// If this delivery is rejected, the broker returns it to the source queue with that queue's name as its key.
		m.Delivered = RoutingKeys{Key: queue.Name}
	}

	m.takeStateHeaders(queue)
	if earlier := arrival.Interrupted; earlier != nil {
		m.Unclaimed = earlier.Unclaimed
		m.InDoubt = earlier.InDoubt
		m.Progress = earlier.Progress
		m.DueAt = earlier.DueAt
		m.Lookups = earlier.Lookups
		m.DeferredAttempt = earlier.DeferredAttempt
		m.OwnWait = earlier.OwnWait
		m.lastAnswer = earlier.lastAnswer
	}
	return m
}

// StoreBackoff returns the delays between polls of a busy record, and between retries of a failed write.
func StoreBackoff() wait.Backoff {
	return wait.Backoff{First: 50 * time.Millisecond, Last: time.Second}
}

// IsEntering reports whether the message has so far waited only for its first worker slot.
func (m *Message) IsEntering() bool { return m.onEntered != nil }

// MarkEntered lets the consumer start a handler for another delivery. Call it before every wait, except the wait for
// the first worker slot. Only the first call has an effect.
func (m *Message) MarkEntered() {
	notify := m.onEntered
	if notify == nil {
		return
	}

	m.onEntered = nil
	notify()
}

// DeadID returns the dead-id of a redriven dead letter, or "" for any other message. With the dead-id, a claim can
// reopen the message's dead record.
func (m *Message) DeadID() string {
	deadID, _ := m.Headers[deadIDHeader].(string)
	return deadID
}

// OutcomesKnownHeader marks a dead letter none of whose requests had an unknown outcome. Its value is the dead-id. A stored
// dead letter may hold the header of an earlier one, which then does not match.
const OutcomesKnownHeader = republish.HeaderPrefix + "outcomes-known"

// RedrivenInDoubt reports whether the message is a redriven dead letter that may have had an unknown outcome.
func (m *Message) RedrivenInDoubt() bool {
	deadID := m.DeadID()
	return deadID != "" && m.Headers[OutcomesKnownHeader] != deadID
}

// IsCorrection reports whether the message is an edited dead letter, whose original a search had not found.
func (m *Message) IsCorrection() bool {
	deadID := m.DeadID()
	return deadID != "" && m.Headers[republish.CorrectedHeader] == deadID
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
