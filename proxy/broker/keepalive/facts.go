package keepalive

import (
	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/internal/policy"
)

// Facts are how a queue was declared. Policies can override that: see package policy for what is in force.
type Facts struct {
	broker.Declaration        // zero if it cannot be read, as without the configure permission
	Type               string // "" if unknown
	Version            int    // the broker's VersionNumber
	DeadLetterExchange bool   // the declaration names one, and it exists

	targetMissing bool // the declaration names one, and the broker has said that it does not exist
}

// readFacts first asks whether the known declaration still holds, because the broker logs each refused probe as an error.
func readFacts(conn *broker.Connection, queue string, known *Facts) (f *Facts, err error) {
	f = &Facts{Declaration: known.Declaration, Type: known.Type, Version: broker.VersionNumber(broker.ServerVersion(conn))}
	if !f.Durable || f.AutoDelete || broker.WouldDeclare(conn, queue, f.Arguments) != nil {
		f.Declaration = broker.Declaration{}
		if f.Type, err = broker.QueueType(conn, queue); f.Type != broker.TypeClassic && f.Type != broker.TypeQuorum {
			return f, err
		}
		if d, err := broker.ReadDeclaration(conn, queue, f.Type); err == nil {
			f.Declaration = d
		} else if conn.IsClosed() {
			return f, err
		}
	}

	exists := policy.ProbeTarget(conn, f.Declaration)
	f.DeadLetterExchange = exists == policy.Yes
	f.targetMissing = exists == policy.No
	return f, nil
}

func (f *Facts) readable() bool     { return f.Arguments != nil }
func (f *Facts) singleActive() bool { return f.Arguments["x-single-active-consumer"] == true }

// ServesAllConsumers reports whether the queue is known to have no consumers that only stand by.
func (f *Facts) ServesAllConsumers() bool { return f.readable() && !f.singleActive() }

func (f *Facts) declared(queue string) policy.Declared {
	return policy.Declared{Name: queue, Type: f.Type, Declaration: f.Declaration, TargetMissing: f.targetMissing}
}

// Risk is a way in which the broker can delete messages.
type Risk struct{ What, Remedy string }

func (r Risk) String() string { return r.What + ": " + r.Remedy }

func vanishedRisk(vhost, queue string) Risk {
	return Risk{
		"the queue " + queue + " had messages and has disappeared",
		"unless it was deleted on purpose, exempt it from the policy that sets expires: rabbitmqctl list_policies -p " + answer.ShellQuote(vhost),
	}
}
