package keepalive

import (
	"fmt"
	"time"

	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/broker"
)

// Facts are what a client can find out about a queue. They do not include policies.
type Facts struct {
	broker.Declaration        // zero if it cannot be read, as without the configure permission
	Type               string // "" if unknown
	Version            int    // the broker's VersionNumber
	DeadLetterExchange bool   // the declaration names one, and it exists
}

func readFacts(conn *broker.Connection, queue string) (*Facts, error) {
	kind, err := broker.QueueType(conn, queue)
	f := &Facts{Type: kind, Version: broker.VersionNumber(broker.ServerVersion(conn))}
	if kind != broker.TypeClassic && kind != broker.TypeQuorum {
		return f, err
	}
	d, err := broker.ReadDeclaration(conn, queue, kind)
	if err == nil {
		f.Declaration, f.DeadLetterExchange = d, hasDeadLetterExchange(conn, d)
	} else if conn.IsClosed() {
		return nil, err
	}
	return f, nil
}

// hasDeadLetterExchange cannot see bindings, except that the default exchange routes to the queue that the key names.
func hasDeadLetterExchange(conn *broker.Connection, d broker.Declaration) bool {
	exchange, named := d.Arguments["x-dead-letter-exchange"].(string)
	if exchange != "" {
		return broker.CheckExchange(conn, exchange) == nil
	}
	queue, _ := d.Arguments["x-dead-letter-routing-key"].(string)
	return named && queue != "" && broker.CheckQueue(conn, queue, broker.AccessRead) == nil
}

func (f *Facts) readable() bool     { return f.Arguments != nil }
func (f *Facts) singleActive() bool { return f.Arguments["x-single-active-consumer"] == true }

// ServesAllConsumers reports whether the queue is known to have no consumers that only stand by.
func (f *Facts) ServesAllConsumers() bool { return f.readable() && !f.singleActive() }

// Unlimited reports whether the queue was declared without a delivery limit.
func (f *Facts) Unlimited() bool {
	return f.Version >= 400 && f.Arguments["x-delivery-limit"] == int64(-1)
}

// DeliveryLimit returns the limit that the declaration or the broker's default sets. A policy may change it.
func (f *Facts) DeliveryLimit() (limit int64, ok bool) {
	const defaultLimit = 20 // since RabbitMQ 4.0
	if limit, declared := f.Arguments["x-delivery-limit"].(int64); declared {
		return limit, limit >= 0
	}
	return defaultLimit, f.Type == broker.TypeQuorum && f.Version >= 400
}

func expiresAfter(d broker.Declaration) time.Duration {
	millis, _ := d.Arguments["x-expires"].(int64)
	return time.Duration(millis) * time.Millisecond
}

// Risk is a way in which the broker can delete messages.
type Risk struct{ What, Remedy string }

func (r Risk) String() string { return r.What + ": " + r.Remedy }

// Redeclare starts the remedy for a risky declaration: the broker cannot change that of an existing queue.
const Redeclare = "when it is empty, delete it and declare it "

// DeletionRisks lists what can delete a whole source queue.
func DeletionRisks(d broker.Declaration) (all []Risk) {
	if d.AutoDelete {
		all = append(all, Risk{
			"the queue, its bindings and its messages are deleted when the last replica stops or loses the broker",
			Redeclare + "without auto-delete",
		})
	}
	if after := expiresAfter(d); after > 0 {
		all = append(all, Risk{
			fmt.Sprintf("the queue, its bindings and its messages are deleted when no replica has been connected for %v", after),
			Redeclare + "without x-expires",
		})
	}
	return all
}

// OrderingRisks warns of a delivery limit, which an ordered queue cannot escape through a wait queue. There is a default limit since
// 4.0, and a closed channel counts in every version (https://www.rabbitmq.com/docs/quorum-queues#poison-message-handling).
func (f *Facts) OrderingRisks(vhost, queue string) []Risk {
	const risk = "with ORDERING, each restart, crash, lost connection and lack of memory for a body returns all held messages, " +
		"until they are dropped or dead-lettered by "
	switch limit, declared := f.Arguments["x-delivery-limit"].(int64); {
	case f.Type != broker.TypeQuorum:
	case declared && (limit >= 0 || f.Version < 400): // a policy of -1 does not override it, and 3.x takes -1 for a limit
		return []Risk{{risk + "the queue's delivery limit", Redeclare + "without x-delivery-limit"}}
	case !declared && f.Version >= 400:
		quote := answer.ShellQuote
		policy := fmt.Sprintf(`rabbitmqctl set_policy -p %s --apply-to queues %s %s '{"delivery-limit": -1}'`,
			quote(vhost), quote("no-delivery-limit-"+queue), quote(broker.Pattern([]string{queue})))
		return []Risk{{risk + "the broker's default delivery limit, unless a policy removes it", policy}}
	}
	return nil
}

func vanishedRisk(vhost, queue string) Risk {
	return Risk{
		"the queue " + queue + " had messages and has disappeared",
		"unless it was deleted on purpose, exempt it from the policy that sets expires: rabbitmqctl list_policies -p " + answer.ShellQuote(vhost),
	}
}
