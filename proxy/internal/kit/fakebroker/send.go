package fakebroker

import (
	"maps"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
)

// Send routes any message at once, as if a client had published it. It reports whether the broker is up, and the message has
// queues of which none refuses it.
func (b *Broker) Send(exchange, key string, m amqp.Publishing) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	p := propertiesOf(m)
	targets := b.route(exchange, append([]string{key}, carbonCopies(&p)...)...)
	taken := !b.down && len(targets) > 0
	for _, q := range targets {
		taken = taken && !q.refuses(&message{body: m.Body})
	}
	if taken {
		for _, q := range targets {
			q.push(&message{exchange: exchange, key: key, properties: p, body: m.Body})
		}
	}
	return taken
}

func propertiesOf(m amqp.Publishing) properties {
	p := properties{
		contentType: m.ContentType, contentEncoding: m.ContentEncoding, headers: maps.Clone(m.Headers), deliveryMode: m.DeliveryMode,
		priority: m.Priority, correlationID: m.CorrelationId, replyTo: m.ReplyTo, expiration: m.Expiration, messageID: m.MessageId,
		kind: m.Type, userID: m.UserId, appID: m.AppId,
	}
	if !m.Timestamp.IsZero() {
		p.timestamp = uint64(m.Timestamp.Unix())
	}
	for i, set := range []bool{ // in the order of the flags
		p.contentType != "", p.contentEncoding != "", p.headers != nil, p.deliveryMode != 0, p.priority != 0, p.correlationID != "",
		p.replyTo != "", p.expiration != "", p.messageID != "", p.timestamp != 0, p.kind != "", p.userID != "", p.appID != "",
	} {
		if set {
			p.flags |= flagContentType >> i
		}
	}
	return p
}

// publishing is the inverse of propertiesOf.
func (m *message) publishing() amqp.Publishing {
	p := m.properties
	out := amqp.Publishing{
		ContentType: p.contentType, ContentEncoding: p.contentEncoding, Headers: maps.Clone(p.headers), DeliveryMode: p.deliveryMode,
		Priority: p.priority, CorrelationId: p.correlationID, ReplyTo: p.replyTo, Expiration: p.expiration, MessageId: p.messageID,
		Type: p.kind, UserId: p.userID, AppId: p.appID, Body: m.body,
	}
	if p.timestamp != 0 {
		out.Timestamp = time.Unix(int64(p.timestamp), 0)
	}
	return out
}

// Consumers returns how many consumers a queue has.
func (b *Broker) Consumers(name string) int {
	b.mu.Lock()
	defer b.mu.Unlock()
	if q := b.queues[name]; q != nil {
		return len(q.consumers)
	}
	return 0
}
