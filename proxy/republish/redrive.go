package republish

import (
	"maps"
	"slices"
	"strings"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/dedup/id"
	"rabbitonce/proxy/broker"
)

// A dead-letter queue can hold letters of several queues, and two kinds of them: those that were published here, which
// tell everything in headers of their own, and messages that the broker dead-lettered, of which it tells what it knows in
// x-death (https://www.rabbitmq.com/docs/dlx#effects). What follows decides which of them go back, and as what; nothing
// here speaks to the broker.

// deadLetter is a letter as it was read from a dead-letter queue.
type DeadLetter struct {
	*broker.Delivery
	message  *broker.Delivery // as it was before it died; without a trace of the death but its dead-id
	Queue    string           // where it died; "" when nothing tells
	Reason   string           // one of redriveReasons, or one that a later version knows
	Attempts int64            // -1 when nothing tells
	DeadAt   time.Time        // zero when nothing tells
	ByBroker bool             // the broker dead-lettered it: it has no dead-id
	LeftOut  bool             // headers of the message did not fit into the letter
	ID       string           // as the queue's settings find it; "" when it has none
}

// brokerReasons are why a broker dead-letters, as selections and lists name them.
func brokerReasons() []string {
	return []string{brokerReason("rejected"), brokerReason("expired"), brokerReason("maxlen"), brokerReason("delivery_limit")}
}

func brokerReason(why string) string { return "broker-" + strings.ReplaceAll(why, "_", "-") }

// redriveReasons are the reasons that letters can be selected by.
func RedriveReasons() []string {
	var all []string
	for _, r := range dedup.Reasons() {
		all = append(all, r.String())
	}
	return append(all, brokerReasons()...)
}

// ReadDeadLetter finds out what a letter tells. A header with the source queue's name is this program's and wins: a letter
// that expired in one dead-letter queue and went on to another still belongs where its message died first.
func ReadDeadLetter(d *broker.Delivery, identify func(id.Envelope) string) DeadLetter {
	l := DeadLetter{Delivery: d, Attempts: -1}
	text := func(name string) string { s, _ := d.Headers[HeaderPrefix+name].(string); return s }
	_, l.LeftOut = d.Headers[HeaderPrefix+"left-out"]
	death := latestDeath(d.Headers)
	if queue, ours := d.Headers[HeaderPrefix+"queue"].(string); ours {
		l.Queue, l.Reason = queue, text("reason")
		if n, ok := d.Headers[HeaderPrefix+"attempts"].(int64); ok {
			l.Attempts = n
		}
		l.DeadAt, _ = time.Parse(time.RFC3339Nano, text("dead-at"))
	} else if queue, died := death["queue"].(string); died {
		l.Queue, l.ByBroker = queue, true
		why, _ := death["reason"].(string)
		l.Reason = brokerReason(why)
		l.DeadAt, _ = death["time"].(time.Time)
	}
	l.message = beforeDeath(d, death, !l.ByBroker)
	l.ID = identify(Envelope(l.message))
	return l
}

// latestDeath is the broker's note about the last queue that dead-lettered a message: the one that x-last-death-queue and
// -reason name, which are there from RabbitMQ 3.13 on, else the first, which is the latest.
func latestDeath(headers broker.Table) broker.Table {
	deaths, _ := headers["x-death"].([]any)
	var latest broker.Table
	for i, entry := range deaths {
		death, _ := entry.(broker.Table)
		last := death["queue"] != nil && death["queue"] == headers["x-last-death-queue"] && death["reason"] == headers["x-last-death-reason"]
		if last {
			return death
		}
		if i == 0 {
			latest = death
		}
	}
	return latest
}

// DeadLetterHeaders are headers of a letter that tell of the death, or of what the way through the dead letters would have
// changed. The dead-id is none of them, it opens the record; nor is what was left out, which stays true.
var DeadLetterHeaders = []string{
	"reason", "attempts", "status", "error", "response", "queue", "exchange", "routing-key", "first-seen", "dead-at",
	"expiration", "user-id", "priority",
}

// beforeDeath makes the message of a letter what it was. ours tells that this program wrote the letter.
func beforeDeath(d *broker.Delivery, death broker.Table, ours bool) *broker.Delivery {
	m := *d
	m.Headers = maps.Clone(d.Headers)
	text := func(name string) string { s, _ := d.Headers[HeaderPrefix+name].(string); return s }
	switch {
	case ours:
		m.Exchange, m.RoutingKey, m.Expiration = text("exchange"), text("routing-key"), text("expiration")
	default:
		m.Exchange, _ = death["exchange"].(string)
		if keys, _ := death["routing-keys"].([]any); len(keys) > 0 {
			m.RoutingKey, _ = keys[0].(string)
		}
		m.Expiration, _ = death["original-expiration"].(string)
	}
	if priority, ok := d.Headers[HeaderPrefix+"priority"].(uint8); ok {
		m.Priority = priority
	}
	if user := text("user-id"); user != "" {
		m.UserId = user
	}
	for _, name := range routingHeaders {
		if _, ok := m.Headers[HeaderPrefix+strings.ToLower(name)]; ok {
			putBack(m.Headers, HeaderPrefix, name)
		}
	}
	for _, name := range DeadLetterHeaders {
		delete(m.Headers, HeaderPrefix+name)
	}
	for _, name := range slices.Concat(deathHeaders, countHeaders) {
		delete(m.Headers, name)
	}
	RestoreDelayed(&m) // it can have died on its way back from a wait queue
	return &m
}

// redriven is the message of a letter as it goes back to its queue. What would act on the way, an expiration that has
// long passed above all, travels as it does to a wait queue, and is put back on arrival.
func (l DeadLetter) Redriven() broker.Publishing { return DelayedCopy(l.message, time.Now()) }

// moved is a letter as it goes to the end of its own queue: the same, but for what a publisher cannot send in another's
// name, for headers that route, and for a priority, with which it would not go to the end
// (https://www.rabbitmq.com/docs/priority).
func (l DeadLetter) Moved() broker.Publishing {
	d := l.Delivery
	headers := make(broker.Table, len(d.Headers)+3)
	maps.Copy(headers, d.Headers)
	for _, name := range countHeaders {
		delete(headers, name)
	}
	for _, name := range routingHeaders {
		setAside(headers, HeaderPrefix, name)
	}
	if d.UserId != "" {
		headers[HeaderPrefix+"user-id"] = d.UserId
	}
	if d.Priority != 0 {
		headers[HeaderPrefix+"priority"] = d.Priority
	}
	return broker.Publishing{
		Headers: headers, ContentType: d.ContentType, ContentEncoding: d.ContentEncoding, DeliveryMode: d.DeliveryMode,
		CorrelationId: d.CorrelationId, ReplyTo: d.ReplyTo, Expiration: d.Expiration, MessageId: d.MessageId, Timestamp: d.Timestamp, Type: d.Type,
		AppId: d.AppId, Body: d.Body,
	}
}

// identifier finds the ID of a message by the queue's settings.
func Identifier(cfg dedup.QueueConfig) func(id.Envelope) string {
	return func(e id.Envelope) string {
		found, ok := cfg.IDFrom.Identify(e)
		if !ok && cfg.OnMissingID == dedup.MissingHash {
			found = id.Hash(e)
		}
		return found.Value
	}
}
