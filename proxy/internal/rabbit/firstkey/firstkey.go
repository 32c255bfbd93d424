// Package firstkey finds the routing key with which a message first reached its queue.
//
// A team's retry loop, or a tool that moves dead letters, brings a message back with another key. The delivery keeps that
// key, because an ID made by hash depends on it. The first key is noted in a header, which unlike x-death survives a
// redrive.
package firstkey

import (
	"cmp"

	"rabbitonce/proxy/broker"
)

// Header holds the first key of a message that has left its queue and come back. It is "" for the default exchange.
const Header = "x-rabbitonce-first-routing-key"

// Of returns the first key of a delivery, after Note. It is "" for the default exchange, whose key is only the queue's
// name. rerouted means that the message may have been published with yet another key before.
func Of(d *broker.Delivery) (key string, rerouted bool) {
	key, noted := d.Headers[Header].(string)
	if !noted {
		key = namedKey(d.Exchange, d.RoutingKey)
	}

	cameFromOtherQueue := !noted && d.Headers["x-death"] != nil
	wasDelayed := d.Headers["x-delay"] != nil                   // by the delayed message exchange
	wasRepublished := d.Headers["x-original-routingKey"] != nil // by Spring's RepublishMessageRecoverer
	return key, cameFromOtherQueue || wasDelayed || wasRepublished
}

// Note sets Header if a message has been in the queue before.
func Note(queue string, d *broker.Delivery) {
	if key, found := earlierKey(queue, d.Headers); found {
		d.Headers[Header] = key
	}
}

// NoteIfChanged is like Note for a message that is about to lose its x-death. It adds no header if the present key is the
// first.
func NoteIfChanged(queue string, d *broker.Delivery) {
	key, found := earlierKey(queue, d.Headers)
	if found && key != namedKey(d.Exchange, d.RoutingKey) {
		d.Headers[Header] = key
	}
}

// earlierKey returns the key with which a message first reached the queue, if its headers show that it has left it.
func earlierKey(queue string, headers broker.Table) (key string, found bool) {
	if key, noted := headers[Header].(string); noted {
		return key, true
	}

	if death := firstDeath(queue, headers); death != nil {
		found = true
		if keys, _ := death["routing-keys"].([]any); len(keys) > 0 {
			key = namedKey(text(death["exchange"]), text(keys[0])) // further keys are those of CC
		}
	}

	// Another tool has moved a dead letter back, which leaves the dead letter's headers.
	if source, isDeadLetter := headers["x-rabbitonce-queue"].(string); isDeadLetter && source == queue {
		found = true
		key = cmp.Or(key, namedKey(text(headers["x-rabbitonce-exchange"]), text(headers["x-rabbitonce-routing-key"])))
	}
	return key, found
}

// firstDeath returns the entry of x-death with which a message first left the queue, or nil. The broker keeps one entry
// for each queue and reason, with the keys of the first such death, and lists the most recent first
// (https://www.rabbitmq.com/docs/dlx#effects).
func firstDeath(queue string, headers broker.Table) (first broker.Table) {
	deaths, _ := headers["x-death"].([]any)

	for _, entry := range deaths {
		death, _ := entry.(broker.Table)
		if text(death["queue"]) != queue {
			continue
		}

		first = death
		diedHereFirst := text(headers["x-first-death-queue"]) == queue
		if diedHereFirst && text(death["reason"]) == text(headers["x-first-death-reason"]) {
			break
		}
	}
	return first
}

func namedKey(exchange, key string) string {
	if exchange == "" {
		return ""
	}
	return key
}

func text(value any) string {
	s, _ := value.(string)
	return s
}
