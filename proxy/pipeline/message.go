package pipeline

import (
	"strings"
	"time"

	"go.opentelemetry.io/otel/trace"

	"rabbitonce/dedup"
	"rabbitonce/dedup/id"
	"rabbitonce/forward"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/broker/session"
	"rabbitonce/proxy/republish"
	"rabbitonce/proxy/status"
)

// message is a delivery on its way through the pipeline.
type Message struct {
	*broker.Delivery
	session     *session.Session
	place       *place // in line, under ORDERING
	Id          id.ID
	key         string // of its record; "" when it has no ID and is forwarded without a claim
	fingerprint id.Fingerprint
	received    time.Time
	seen        time.Time              // when it first came, wait queues not counted
	busySince   time.Time              // when it was first found with somebody else; zero when it was not
	unclaimed   dedup.Record           // counts of the attempts made without a claim, which no store keeps
	lookups     int                    // lookups without a clear answer
	span        trace.Span             // nil when there are no traces
	sent        status.InFlightRequest // its latest request, as sentRequests knows it
	entering    bool                   // it waits for its first slot, as far as the intake knows
	met         bool                   // it was counted as a copy, or was claimed: it is counted as a copy once at most
}

// restore makes a delivery what it was when it was published, and tells when it was first seen, and whether it was here before.
// It changes the delivery.
func (q *Queue) restore(d *broker.Delivery) (seen time.Time, again bool) {
	seen, again = republish.RestoreDelayed(d)
	if !again {
		seen = time.Now()
	}
	return seen, RestoreRedriven(q.cfg.Name, d) || again || d.Redelivered
}

// identify reads the message's ID by DEDUP_ID_FROM. ok is false when it has none.
func (q *Queue) identify(a arrival) (m *Message, ok bool) {
	m = &Message{
		Delivery: a.delivery, session: a.session, place: a.place, received: a.at, seen: a.seen, entering: true, lookups: takeLookups(a.delivery),
	}
	if q.traces != nil {
		m.span = q.traces.StartDelivery(q.cfg.Name, m.Delivery, m.session.Consumer.Address(), m.received)
	}
	id, ok := q.cfg.Dedup.IDFrom.Identify(republish.Envelope(a.delivery))
	if ok {
		q.setID(m, id)
	}
	return m, ok
}

// takeLookups takes off what park noted of lookups, so that their pauses grow on.
func takeLookups(d *broker.Delivery) int {
	n, _ := d.Headers[republish.LookupsHeader].(int64)
	delete(d.Headers, republish.LookupsHeader)
	return int(n)
}

// unletter gives a dead letter of this queue that was put back the exchange and routing key that it had, which any
// tool changes on the way: an ID made by hash covers them. It changes the delivery, and tells whether it is one.
func RestoreRedriven(queue string, d *broker.Delivery) bool {
	if _, ok := d.Headers[republish.HeaderPrefix+"dead-id"].(string); !ok || d.Headers[republish.HeaderPrefix+"queue"] != queue {
		return false
	}
	exchange, hasExchange := d.Headers[republish.HeaderPrefix+"exchange"].(string)
	key, hasKey := d.Headers[republish.HeaderPrefix+"routing-key"].(string)
	if hasExchange && hasKey {
		d.Exchange, d.RoutingKey = exchange, key
	}
	return true
}

func (q *Queue) setID(m *Message, messageID id.ID) {
	m.Id = messageID
	m.key = id.Key(q.cfg.Dedup.Prefix, q.cfg.Dedup.Consumer, messageID)
	m.fingerprint = id.FingerprintOf(m.Body)
}

// deadID is the dead-id that a message brings back with it when it was put back from the dead letters.
func (m *Message) deadID() string {
	id, _ := m.Headers[republish.HeaderPrefix+"dead-id"].(string)
	return id
}

// busyTooLong tells whether the message has been with somebody else for longer than hold.
func (m *Message) busyTooLong(hold time.Duration) bool {
	if m.busySince.IsZero() {
		m.busySince = time.Now()
	}
	return time.Since(m.busySince) > hold
}

// logID is the ID as log lines show it, shortened and on one line.
func (m *Message) logID() string { return ShortID(m.Id.Value) }

func ShortID(id string) string {
	const most = 200
	if len(id) > most {
		id = id[:most] + "..."
	}
	return strings.ToValidUTF8(id, "?")
}

// request is the HTTP request of one attempt. The error is a message that has nothing to send.
func (q *Queue) request(m *Message, attempt int, unknown bool, timeout time.Duration) (*forward.Request, error) {
	body, contentType, err := q.cfg.Body.Extract(m.Body, m.ContentType, q.cfg.Forward.ContentType)
	if err != nil {
		return nil, err
	}
	var headers map[string]any
	if len(m.Headers) > 0 {
		headers = republish.PlainHeaders(m.Headers)
	}
	return &forward.Request{
		Queue: q.cfg.Name, Exchange: m.Exchange, RoutingKey: m.RoutingKey,
		IdempotencyKey: m.Id.Value, Attempt: attempt, OutcomeUnknown: unknown, Timeout: timeout,
		MessageID: m.MessageId, CorrelationID: m.CorrelationId, Type: m.Type, AppID: m.AppId, ReplyTo: m.ReplyTo,
		ContentType: contentType, ContentEncoding: m.ContentEncoding,
		Timestamp: m.Timestamp, Priority: m.Priority, Redelivered: m.Redelivered,
		Headers: headers, Body: body,
	}, nil
}
