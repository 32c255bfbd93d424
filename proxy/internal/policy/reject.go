package policy

import (
	"context"
	"fmt"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/config"
)

// Routes reports whether a message reaches a queue if it is rejected. key is its routing key as the source queue delivered it.
func (v *Verdict) Routes(key string) Answer { return v.route(key).arrives }

// KeepsExpired reports whether the source queue has a dead-letter exchange that is not known to drop an expired message with
// this routing key.
func (v *Verdict) KeepsExpired(key string) bool { return v.route(key).mayStay }

func (v *Verdict) route(key string) route {
	return worstRoute(v.sources, v.Source.guessed, func(source rules) route { return v.reading.routeOf(source, key) })
}

// RejectRefusal returns why a message with this routing key must not be rejected, or nil.
func (v *Verdict) RejectRefusal(key string) error {
	if v.awaitsReading {
		return unreadExchange(v.sources[0].Name)
	}
	if v.Routes(key) != No {
		return nil
	}

	for _, source := range v.sources {
		f := finder{rules: source, reading: v.reading}
		f.unroutable([]string{key}, true)
		if len(f.found) > 0 {
			return f.found[0]
		}
	}
	return nil
}

// DeadLetterTarget returns where the source queue sends its dead letters, if that is known.
func (v *Verdict) DeadLetterTarget() (Target, bool) {
	first, _ := v.sources[0].deadLetterTarget()
	for _, source := range v.sources {
		if target, ok := source.deadLetterTarget(); !ok || target != first {
			return Target{}, false
		}
	}
	return first, true
}

// NeedsProbe reports whether the verdict rests on a [ProbeTarget] that found nothing. Only another probe can correct it.
func (v *Verdict) NeedsProbe() bool { return v.reading == nil && v.sources[0].TargetMissing }

// ProbeTarget asks over AMQP whether the dead-letter exchange in a queue's arguments exists: the broker accepts any name there.
// For the default exchange, it asks about the queue that the dead-letter routing key names.
func ProbeTarget(conn *broker.Connection, d broker.Declaration) Answer {
	target, named := rules{Declared: Declared{Declaration: d}}.deadLetterTarget()

	var err error
	switch {
	case target.Exchange != "":
		err = broker.CheckExchange(conn, target.Exchange)
	case named && target.Key != "":
		err = broker.CheckQueue(conn, target.Key, broker.AccessRead)
	default:
		return Unknown
	}

	switch {
	case err == nil:
		return Yes
	case broker.HasCode(err, broker.NotFound):
		return No
	}
	return Unknown
}

// ReturnWarning is for a command that puts messages back into a source queue, where they get the queue's name as routing key.
// It says why the broker would drop them if they were dead-lettered again, or returns "".
func ReturnWarning(ctx context.Context, cfg *config.Config, q *config.Queue) string {
	rejects := q.DeadLetterMode == config.DeadLetterByReject
	reading := readBriefly(ctx, cfg, q)
	if !reading.Knows(q.Name) {
		if rejects {
			return UncheckedBinding(q.Name, "the queue's dead-letter exchange")
		}
		return ""
	}

	possible, guessed := reading.rulesOf(Declared{Name: q.Name}, 0)
	for _, source := range possible {
		f := finder{rules: source, reading: reading, guessed: guessed}
		f.unroutable([]string{q.Name}, rejects)
		if len(f.found) > 0 {
			return f.found[0].Error()
		}
	}
	return ""
}

// readBriefly returns nil if the management API is not set or does not answer.
func readBriefly(ctx context.Context, cfg *config.Config, q *config.Queue) *Reading {
	if cfg.ManagementURL == "" {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, startWait)
	defer cancel()
	reading, _ := read(ctx, cfg, []config.Queue{*q}, nil)
	return reading
}

// UncheckedBinding names the binding that a dead-letter exchange needs, for when its bindings cannot be read.
func UncheckedBinding(queue, exchange string) string {
	return fmt.Sprintf("%s. The broker drops its dead letter unless that key is routed: "+
		"bind your queue of dead letters to %s with the routing key %q too, unless it is a fanout exchange or %s is set",
		returnsAs(queue), exchange, queue, keyRoutingKey)
}

func returnsAs(queue string) string {
	return fmt.Sprintf("a message that returns from a wait queue or a redrive has the routing key %q", queue)
}
