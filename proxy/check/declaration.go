package check

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"

	"rabbitonce/proxy/broker"
)

// declaration is how a queue was declared, without what policies add.
type declaration struct {
	durable, autoDelete bool
	arguments           broker.Table
}

// readDeclaration finds out how a queue was declared. AMQP has no request for that, but the broker refuses a declaration
// that differs from the existing queue, and names the first difference:
//
//	PRECONDITION_FAILED - inequivalent arg 'x-delivery-limit' for queue 'orders' in vhost '/': received none but
//	current is the value '5' of type 'signedint'
//
// Declaring again with that value reveals the next difference, until none is left
// (https://www.rabbitmq.com/docs/queues#property-equivalence). This requires the configure permission.
func readDeclaration(conn *broker.Connection, queue, kind string) (declaration, error) {
	d, err := inferDeclaration(kind, func(d declaration) error { return compareDeclaration(conn, queue, d) })
	return d, broker.ExplainOn(broker.AccessConfigure, err)
}

func inferDeclaration(kind string, compare func(declaration) error) (declaration, error) {
	const maxDifferences = 30 // no queue has more arguments
	d := declaration{durable: true, arguments: broker.Table{"x-queue-type": kind}}
	for range maxDifferences {
		err := compare(d)
		if diff, ok := parseDifference(err); !ok || !d.adopt(diff) {
			return d, err
		}
	}
	return d, errors.New("the broker kept reporting new differences")
}

// adopt takes over the queue's value, and reports whether that is progress.
func (d *declaration) adopt(diff difference) (progress bool) {
	switch on := diff.current == "true"; diff.name {
	case "durable":
		progress, d.durable = d.durable != on, on
	case "auto_delete":
		progress, d.autoDelete = d.autoDelete != on, on
	default:
		progress = !d.has(diff.name) && diff.current != nil
		d.arguments[diff.name] = diff.current
	}
	return progress
}

func (d declaration) has(argument string) bool { return d.arguments[argument] != nil }

func (d declaration) String() string {
	text := "durable"
	if !d.durable {
		text = "not durable"
	}
	if d.autoDelete {
		text += ", auto-delete"
	}
	for _, name := range slices.Sorted(maps.Keys(d.arguments)) {
		if name != "x-queue-type" {
			text += fmt.Sprintf(", %s %v", name, d.arguments[name])
		}
	}
	return text
}

// difference is a property in which a declaration differs from the queue.
type difference struct {
	name    string
	current any // the queue's value; nil if it has none
}

// The formats of assert_args_equivalence and protocol_error in
// https://github.com/rabbitmq/rabbitmq-server/tree/main/deps/rabbit_common/src/rabbit_misc.erl.
var (
	inequivalent = regexp.MustCompile(
		`(?s)inequivalent arg '(.+?)' for .*: received (?:none|'.*'|the value '.*' of type '\w+') but current is (.*)$`)
	typedValue   = regexp.MustCompile(`(?s)^the value '(.*)' of type '(\w+)'$`)
	untypedValue = regexp.MustCompile(`(?s)^'(.*)'$`) // has the type that was sent
)

// parseDifference parses the broker's refusal. It fails if the broker truncated the text, as with a long queue name.
func parseDifference(err error) (difference, bool) {
	if e, ok := errors.AsType[*broker.AMQPError](err); ok && e.Code == broker.PreconditionFailed {
		if m := inequivalent.FindStringSubmatch(e.Reason); m != nil {
			current, ok := parseValue(m[2])
			return difference{name: m[1], current: current}, ok
		}
	}
	return difference{}, false
}

func parseValue(text string) (value any, ok bool) {
	if m := untypedValue.FindStringSubmatch(text); m != nil {
		return m[1], true
	}
	m := typedValue.FindStringSubmatch(text)
	if m == nil {
		return nil, text == "none"
	}
	switch m[2] {
	case "longstr":
		return m[1], true
	case "bool":
		return m[1] == "true", true
	case "signedint", "unsignedint", "long", "short", "byte", "unsignedbyte", "unsignedshort":
		n, err := strconv.ParseInt(m[1], 10, 64)
		return n, err == nil
	}
	return nil, false // no argument that matters here is a list or a table
}
