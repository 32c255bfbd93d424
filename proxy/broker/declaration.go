package broker

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
)

// Declaration is how a queue was declared, without what policies add.
type Declaration struct {
	Durable, AutoDelete bool
	Arguments           Table
}

// ReadDeclaration finds out how a queue was declared. AMQP has no request for that, but the broker refuses a declaration
// that differs from the existing queue, and names the first difference:
//
//	PRECONDITION_FAILED - inequivalent arg 'x-delivery-limit' for queue 'orders' in vhost '/': received none but
//	current is the value '5' of type 'signedint'
//
// Declaring again with that value reveals the next difference, until none is left
// (https://www.rabbitmq.com/docs/queues#property-equivalence). This requires the configure permission.
func ReadDeclaration(conn *Connection, queue, kind string) (Declaration, error) {
	d, err := inferDeclaration(kind, func(d Declaration) error { return compareDeclaration(conn, queue, d) })
	return d, ExplainOn(AccessConfigure, err)
}

func inferDeclaration(kind string, compare func(Declaration) error) (Declaration, error) {
	const maxDifferences = 30 // no queue has more arguments
	d := Declaration{Durable: true, Arguments: Table{"x-queue-type": kind}}
	for range maxDifferences {
		err := compare(d)
		if diff, ok := ParseDifference(err); !ok || !d.adopt(diff) {
			return d, err
		}
	}
	return d, errors.New("the broker kept reporting new differences")
}

// adopt takes over the queue's value, and reports whether that is progress.
func (d *Declaration) adopt(diff Difference) (progress bool) {
	switch on := diff.Current == "true"; diff.Name {
	case "durable":
		progress, d.Durable = d.Durable != on, on
	case "auto_delete":
		progress, d.AutoDelete = d.AutoDelete != on, on
	default:
		progress = !d.Has(diff.Name) && diff.Current != nil
		d.Arguments[diff.Name] = diff.Current
	}
	return progress
}

// Has reports whether the queue was declared with the argument.
func (d Declaration) Has(argument string) bool { return d.Arguments[argument] != nil }

func (d Declaration) String() string {
	text := "durable"
	if !d.Durable {
		text = "not durable"
	}
	if d.AutoDelete {
		text += ", auto-delete"
	}
	for _, name := range slices.Sorted(maps.Keys(d.Arguments)) {
		if name != "x-queue-type" {
			text += fmt.Sprintf(", %s %v", name, d.Arguments[name])
		}
	}
	return text
}

// Difference is a property in which a declaration differs from the queue.
type Difference struct {
	Name    string
	Current any // the queue's value; nil if it has none
}

// The formats of assert_args_equivalence and protocol_error in
// https://github.com/rabbitmq/rabbitmq-server/tree/main/deps/rabbit_common/src/rabbit_misc.erl.
var (
	inequivalent = regexp.MustCompile(
		`(?s)inequivalent arg '(.+?)' for .*: received (?:none|'.*'|the value '.*' of type '\w+') but current is (.*)$`)
	typedValue   = regexp.MustCompile(`(?s)^the value '(.*)' of type '(\w+)'$`)
	untypedValue = regexp.MustCompile(`(?s)^'(.*)'$`) // has the type that was sent
)

// ParseDifference parses the broker's refusal. It fails if the broker truncated the text, as with a long queue name.
func ParseDifference(err error) (Difference, bool) {
	if e, ok := errors.AsType[*AMQPError](err); ok && e.Code == PreconditionFailed {
		if m := inequivalent.FindStringSubmatch(e.Reason); m != nil {
			current, ok := parseValue(m[2])
			return Difference{Name: m[1], Current: current}, ok
		}
	}
	return Difference{}, false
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
