package broker

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Declaration is how a queue was declared, without what policies add.
type Declaration struct {
	Durable    bool
	AutoDelete bool
	Arguments  Table
}

// ErrAnswerCut means that a refusal was too long to show an argument's value. The broker cuts its text off at 255 bytes.
var ErrAnswerCut = errors.New("the broker cuts off a long answer")

// ReadDeclaration finds out how a queue was declared. AMQP has no request for that, but the broker refuses a
// declaration that differs from the existing queue, and names the first difference:
//
//	PRECONDITION_FAILED - inequivalent arg 'x-delivery-limit' for queue 'orders' in vhost '/': received none but
//	current is the value '5' of type 'signedint'
//
// Declaring again with that value reveals the next difference, until none is left
// (https://www.rabbitmq.com/docs/queues#property-equivalence). This requires the configure permission.
//
// With ErrAnswerCut, the result has the arguments that were read until then. The queue may have any other.
func ReadDeclaration(conn *Connection, queue, queueType string) (Declaration, error) {
	compare := func(guess Declaration) error { return compareDeclaration(conn, queue, guess) }

	declaration, err := inferDeclaration(queue, queueType, compare)
	return declaration, ExplainOn(AccessConfigure, err)
}

// inferDeclaration guesses a queue's declaration, and corrects the guess by each difference that compare reports. It
// ends when compare succeeds, or fails in a way that reveals nothing new.
func inferDeclaration(queue, queueType string, compare func(Declaration) error) (Declaration, error) {
	const maxDifferences = 30 // no queue has more arguments
	guess := Declaration{Durable: true, Arguments: Table{"x-queue-type": queueType}}

	for range maxDifferences {
		err := compare(guess)
		difference, differs := ParseDifference(err)

		if isTruncatedRefusal(err) {
			difference, differs = guess.revealText(differingProperty(err), queue, compare)
			err = fmt.Errorf("%w (%w)", err, ErrAnswerCut)
		}
		if !differs { // the guess is right, or the comparison has failed
			return guess, err
		}

		learned := guess.adopt(difference)
		if !learned {
			return guess, err
		}
	}

	return guess, errors.New("the broker kept reporting new differences")
}

// revealText looks for the value of an argument that a cut answer has hidden. It declares two texts in turn. The empty one
// shortens the answer, which then names no types. The queue's name is what a dead-letter routing key often is.
func (d Declaration) revealText(argument, queue string, compare func(Declaration) error) (_ Difference, found bool) {
	if !strings.HasPrefix(argument, "x-dead-letter-") { // no other argument has a long value
		return Difference{}, false
	}

	d.Arguments = maps.Clone(d.Arguments)
	for _, text := range []string{"", queue} {
		d.Arguments[argument] = text
		err := compare(d)

		differing := differingProperty(err)
		isRight := err == nil || differing != "" && differing != argument
		if isRight {
			return Difference{Name: argument, Current: text}, true
		}
		if difference, ok := ParseDifference(err); ok {
			return difference, true
		}
	}
	return Difference{}, false
}

// adopt sets the differing property to the queue's value. It reports whether that changed a flag or added an argument.
func (d *Declaration) adopt(difference Difference) (learned bool) {
	enabled := difference.Current == "true"

	switch difference.Name {
	case "durable":
		learned = d.Durable != enabled
		d.Durable = enabled
	case "auto_delete":
		learned = d.AutoDelete != enabled
		d.AutoDelete = enabled
	default:
		// Any other name is an argument.
		alreadyKnown := d.Has(difference.Name)
		queueHasArgument := difference.Current != nil
		learned = queueHasArgument && !alreadyKnown
		d.Arguments[difference.Name] = difference.Current
	}

	return learned
}

// Has reports whether the queue was declared with the argument.
func (d Declaration) Has(argument string) bool { return d.Arguments[argument] != nil }

// HasSingleActiveConsumer reports whether the queue delivers to one consumer at a time. No policy can change that.
func (d Declaration) HasSingleActiveConsumer() bool {
	return d.Arguments["x-single-active-consumer"] == true
}

// String lists the flags and all arguments except the queue type, such as "durable, x-delivery-limit 5".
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
	propertyName = regexp.MustCompile(`inequivalent arg '(.+?)' for `)
	typedValue   = regexp.MustCompile(`(?s)^the value '(.*)' of type '(\w+)'$`)
	untypedValue = regexp.MustCompile(`(?s)^'(.*)'$`) // has the type that was sent
)

// ParseDifference parses the broker's refusal of a declaration. It reports false for any other error, and if the broker
// truncated the text, as with a long queue name.
func ParseDifference(err error) (Difference, bool) {
	match := inequivalent.FindStringSubmatch(FailedPrecondition(err))
	if match == nil {
		return Difference{}, false
	}

	name := match[1]
	currentText := match[2]

	current, ok := parseValue(currentText)
	return Difference{Name: name, Current: current}, ok
}

// differingProperty returns the name in the broker's refusal of a declaration, even in a cut one. It is "" for any other
// error.
func differingProperty(err error) string {
	match := propertyName.FindStringSubmatch(FailedPrecondition(err))
	if match == nil {
		return ""
	}
	return match[1]
}

// isTruncatedRefusal reports whether err is a refusal of a declaration whose end the broker has replaced by three dots.
func isTruncatedRefusal(err error) bool {
	return strings.HasSuffix(FailedPrecondition(err), "...") && differingProperty(err) != ""
}

// parseValue parses a value as the broker prints it: "'true'", "the value '5' of type 'long'", or "none" for nil.
func parseValue(text string) (value any, ok bool) {
	if match := untypedValue.FindStringSubmatch(text); match != nil {
		return match[1], true
	}

	match := typedValue.FindStringSubmatch(text)
	if match == nil {
		isAbsent := text == "none" // any other text is unreadable
		return nil, isAbsent
	}

	literal := match[1]
	valueType := match[2]

	switch valueType {
	case "longstr":
		return literal, true
	case "bool":
		return literal == "true", true
	case "signedint", "unsignedint", "long", "short", "byte", "unsignedbyte", "unsignedshort":
		number, err := strconv.ParseInt(literal, 10, 64)
		return number, err == nil
	default:
		return nil, false // no argument that matters here is a list or a table
	}
}
