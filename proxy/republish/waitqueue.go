package republish

import (
	"slices"
	"time"

	"rabbitonce/proxy/broker"
)

// Headers of a message in a wait queue keep what the way through it would change. They are taken off on arrival.
const (
	parkedPrefix = HeaderPrefix + "parked-"
	// parkedExchange also tells that the message was parked.
	parkedExchange  = parkedPrefix + "exchange"
	parkedFirstSeen = parkedPrefix + "first-seen"
	LookupsHeader   = parkedPrefix + "lookups"
)

// deathHeaders tell of the queues that dead-lettered a message. A copy of them would make the broker take the way
// through a wait queue for a loop and drop the message (https://www.rabbitmq.com/docs/dlx#effects).
var deathHeaders = []string{
	"x-death", "x-first-death-exchange", "x-first-death-queue", "x-first-death-reason",
	"x-last-death-exchange", "x-last-death-queue", "x-last-death-reason",
}

// DelayedCopy is a message as it goes to a wait queue.
func DelayedCopy(d *broker.Delivery, seen time.Time) broker.Publishing {
	sent := Copy(d, parkedPrefix)
	for _, name := range deathHeaders {
		setAside(sent.Headers, parkedPrefix, name)
	}
	sent.Headers[parkedFirstSeen] = FormatTime(seen)
	return sent
}

// RestoreDelayed makes a delivery that comes from a wait queue what it was before, and tells when it was first seen. It changes
// the delivery. ok is false when it comes from elsewhere.
func RestoreDelayed(d *broker.Delivery) (seen time.Time, ok bool) {
	exchange, ok := d.Headers[parkedExchange].(string)
	if !ok {
		return time.Time{}, false
	}
	text := func(name string) string {
		s, _ := d.Headers[parkedPrefix+name].(string)
		delete(d.Headers, parkedPrefix+name)
		return s
	}
	d.Exchange, d.RoutingKey, d.Expiration, d.UserId = exchange, text("routing-key"), text("expiration"), text("user-id")
	seen, err := time.Parse(time.RFC3339Nano, text("first-seen"))
	delete(d.Headers, parkedExchange)
	for _, name := range slices.Concat(routingHeaders, deathHeaders) {
		putBack(d.Headers, parkedPrefix, name)
	}
	return seen, err == nil
}
