package republish

import (
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"rabbitonce/proxy/broker"
)

const (
	// HeaderPrefix starts the name of every header that rabbitonce adds.
	HeaderPrefix = "x-rabbitonce-"
	// delayedPrefix starts the headers that preserve what a wait queue would change. They are removed on arrival.
	delayedPrefix = HeaderPrefix + "parked-"
	// LookupsHeader carries the number of outcome lookups through a wait queue.
	LookupsHeader = delayedPrefix + "lookups"
	// JobHeader carries the number of the attempt whose job a delivery started. A duplicate that waits for the job has 0.
	JobHeader = delayedPrefix + "job"
	// priorityHeader carries the priority through a wait queue.
	priorityHeader = delayedPrefix + "priority"
	// Persistent is the delivery mode of every Copy.
	Persistent = 2
)

var (
	// routingHeaders make the broker route a message to further queues (https://www.rabbitmq.com/docs/sender-selected).
	routingHeaders = []string{"CC", "BCC"}
	// countHeaders are counters of one queue, and mean nothing in another.
	countHeaders = []string{"x-delivery-count", "x-acquired-count"}
	// deathHeaders name the queues that dead-lettered a message. With them the broker would take the way through a wait
	// queue for a cycle and drop the message (https://www.rabbitmq.com/docs/dlx#effects).
	deathHeaders = []string{
		"x-death", "x-first-death-exchange", "x-first-death-queue", "x-first-death-reason",
		"x-last-death-exchange", "x-last-death-queue", "x-last-death-reason",
	}
)

// SetByBroker reports whether a header records a message's way through queues.
func SetByBroker(name string) bool {
	return slices.Contains(countHeaders, name) || slices.Contains(deathHeaders, name)
}

// Copy returns d for a dead-letter or wait queue. What cannot be published as it is goes into headers that start with
// prefix: the exchange and routing key, the routing headers, the expiration, which would delete the copy, and the user-id,
// which must be the publisher's own (https://www.rabbitmq.com/docs/validated-user-id). d is not changed.
func Copy(d *broker.Delivery, prefix string) broker.Publishing {
	p := baseCopy(d, prefix)
	p.DeliveryMode, p.Priority = Persistent, d.Priority
	p.Headers[prefix+"exchange"], p.Headers[prefix+"routing-key"] = d.Exchange, d.RoutingKey
	SetOrClear(p.Headers, prefix+"expiration", d.Expiration)
	SetOrClear(p.Headers, prefix+"user-id", d.UserId)
	return p
}

// baseCopy copies the body, the headers, and the properties that the broker does not act on. The AMQP library can write
// every type of header value that it reads.
func baseCopy(d *broker.Delivery, prefix string) broker.Publishing {
	headers := make(broker.Table, len(d.Headers)+16)
	maps.Copy(headers, d.Headers)
	for _, name := range countHeaders {
		delete(headers, name)
	}
	stashHeaders(headers, prefix, routingHeaders)
	return broker.Publishing{
		Headers: headers, Body: d.Body, ContentType: d.ContentType, ContentEncoding: d.ContentEncoding,
		CorrelationId: d.CorrelationId, ReplyTo: d.ReplyTo, MessageId: d.MessageId, Timestamp: d.Timestamp, Type: d.Type, AppId: d.AppId,
	}
}

// DelayedCopy returns d for a wait queue. The priority is also in a header, because the publisher clears the property where it
// would delay other messages.
func DelayedCopy(d *broker.Delivery, firstSeen time.Time) broker.Publishing {
	p := restorableCopy(d, firstSeen)
	if p.Priority != 0 {
		p.Headers[priorityHeader] = int64(p.Priority)
	}
	return p
}

// restorableCopy returns a copy that RestoreDelayed undoes.
func restorableCopy(d *broker.Delivery, firstSeen time.Time) broker.Publishing {
	p := Copy(d, delayedPrefix)
	stashHeaders(p.Headers, delayedPrefix, deathHeaders)
	p.Headers[delayedPrefix+"first-seen"] = FormatTime(firstSeen)
	return p
}

// RestoreDelayed undoes DelayedCopy in place. ok is false if d is not such a copy.
func RestoreDelayed(d *broker.Delivery) (firstSeen time.Time, ok bool) {
	if _, ok := d.Headers[delayedPrefix+"exchange"].(string); !ok {
		return time.Time{}, false
	}
	pop := func(name string) string {
		s, _ := d.Headers[delayedPrefix+name].(string)
		delete(d.Headers, delayedPrefix+name)
		return s
	}
	d.Exchange, d.RoutingKey, d.Expiration, d.UserId = pop("exchange"), pop("routing-key"), pop("expiration"), pop("user-id")
	if priority, ok := d.Headers[priorityHeader].(int64); ok { // copies of the first release have only the property
		d.Priority = uint8(min(max(priority, 0), math.MaxUint8))
		delete(d.Headers, priorityHeader)
	}
	firstSeen, err := time.Parse(time.RFC3339Nano, pop("first-seen"))
	for _, name := range slices.Concat(routingHeaders, deathHeaders) {
		delete(d.Headers, name) // what the wait queue added
		renameHeader(d.Headers, delayedPrefix+strings.ToLower(name), name)
	}
	return firstSeen, err == nil
}

// stashHeaders renames headers so that the broker ignores them.
func stashHeaders(headers broker.Table, prefix string, names []string) {
	for _, name := range names {
		renameHeader(headers, name, prefix+strings.ToLower(name))
	}
}

func renameHeader(headers broker.Table, from, to string) {
	if value, ok := headers[from]; ok {
		delete(headers, from)
		headers[to] = value
	}
}

// SetOrClear sets a header. An empty value removes the header, which may be left from an earlier copy.
func SetOrClear(headers broker.Table, name, value string) {
	if value == "" {
		delete(headers, name)
		return
	}
	headers[name] = value
}
