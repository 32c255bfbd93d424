package policy

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/broker"
)

// Only one policy applies to a queue, so a second one would replace the user's. A remedy therefore prints the policy in force
// with one key changed. Where that could make other queues lose their policy, it gives words and no command.

// Redeclare starts the remedy for an argument, which the broker cannot change in an existing queue. Deleting a queue deletes its
// bindings too, and the broker drops what is published until they are back.
const Redeclare = "stop its publishers, let it run empty, delete it, and create it and its bindings again, "

// oneAtATime is needed because each command repeats the other keys as they are now.
const oneAtATime = ", for all its queues, and check again before you change another key: "

// narrow starts the remedy for a queue that shares the source queue's policy, because any change of the key reaches the source
// too. It has no command: only the user knows which other queues the pattern is for.
func (f *finder) narrow(s setting) string {
	for _, source := range f.sources {
		if s.from != nil && source.Name != f.Name && (s.from == source.policy || s.from == source.operator) {
			return fmt.Sprintf("to keep this key on %[1]s, narrow the policy's pattern so that it leaves out %[2]s (%[3]s matches only %[1]s), "+
				"and check again. Otherwise ", source.Name, f.Name, broker.Pattern([]string{source.Name}))
		}
	}
	return ""
}

// remove takes a key out of where it comes from.
func (f *finder) remove(s setting) string {
	if s.from == nil {
		return Redeclare + "without x-" + s.key
	}
	definition := maps.Clone(s.from.Definition)
	delete(definition, s.key)
	switch {
	case len(definition) > 0:
		return "remove the key from the policy" + oneAtATime + s.from.command(f.vhost, definition)
	case !s.from.operator && len(f.reading.policies) > 1, s.from.operator && len(f.reading.operatorPolicies) > 1:
		return "delete the policy, since that is its only key. Its queues then get the next policy that matches, so look at that one first"
	}
	return "delete the policy, since that is its only key: " + s.from.rabbitmqctl("clear", f.vhost, nil, s.from.Name)
}

// change gives a key another value in the policy that it comes from.
func (f *finder) change(s setting, value any) string {
	if s.from == nil {
		return fmt.Sprintf("%swith x-%s %v", Redeclare, s.key, value)
	}
	definition := maps.Clone(s.from.Definition)
	definition[s.key] = value
	return fmt.Sprintf("set %s to %v in the policy%s%s", s.key, value, oneAtATime, s.from.command(f.vhost, definition))
}

// refuseWhenFull makes a queue refuse new messages at its length limit.
func (f *finder) refuseWhenFull(limit setting) string {
	overflow, set := f.word(keyOverflow)
	switch {
	case set && overflow.from != nil:
	case limit.from == nil, set && f.Type != broker.TypeQuorum: // the argument of a classic queue beats a policy
		return Redeclare + "with x-overflow reject-publish, or without a limit"
	case limit.from.operator: // older brokers refuse overflow there
		return f.remove(limit)
	default:
		overflow.from = limit.from
	}
	return f.change(overflow, "reject-publish")
}

// raiseDeliveryLimit keeps the key in its policy. Without the key, classic queues would start to follow that policy.
func (f *finder) raiseDeliveryLimit(s setting) string {
	if s.from == nil {
		return fmt.Sprintf("%swithout x-%s, or with %d or more", Redeclare, s.key, broker.ArrivalLimit)
	}
	return f.change(s, defaultDeliveryLimit)
}

func (f *finder) liftDeliveryLimit(s setting) string {
	const add = `add "` + keyDeliveryLimit + `": -1 to `
	const classicFirst = ". Classic queues skip a policy with that key, so first give those that it matches a policy of their own"
	switch {
	case s.from != nil && f.version < 400:
		return f.change(s, harmlessDeliveryLimit)
	case s.from != nil:
		return f.change(s, -1)
	case f.Arguments["x-"+s.key] != nil: // a policy of -1 does not override it
		return f.remove(s)
	case f.reading == nil || f.guessed:
		return add + "the queue's policy, or create one if it has none; a second policy would replace the first" + classicFirst +
			". This shows the policy: rabbitmqctl list_queues -p " + answer.ShellQuote(f.vhost) + " name policy"
	case f.policy == nil: // its priority lets any later policy win
		own := Policy{Name: "no-delivery-limit-" + f.Name, Pattern: broker.Pattern([]string{f.Name}), ApplyTo: "queues", Priority: -1}
		return "the queue has no policy, so create one: " + own.command(f.vhost, map[string]any{s.key: -1})
	case f.policy.reaches(broker.TypeClassic) && f.policy.Pattern != broker.Pattern([]string{f.Name}):
		return add + f.policy.title() + classicFirst
	}
	s.from = f.policy
	return f.change(s, -1)
}

func (p *Policy) title() string {
	if p.operator {
		return "the operator policy " + p.Name
	}
	return "the policy " + p.Name
}

// command sets the policy again with another definition.
func (p *Policy) command(vhost string, definition map[string]any) string {
	var text strings.Builder
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(definition) // it was decoded from JSON
	options := []string{"--priority", fmt.Sprint(p.Priority)}
	if p.ApplyTo != "" {
		options = append(options, "--apply-to", p.ApplyTo)
	}
	return p.rabbitmqctl("set", vhost, options, p.Name, p.Pattern, strings.TrimSpace(text.String()))
}

func (p *Policy) rabbitmqctl(verb, vhost string, options []string, arguments ...string) string {
	if p.operator {
		verb += "_operator"
	}
	if slices.ContainsFunc(arguments, func(a string) bool { return strings.HasPrefix(a, "-") }) {
		options = append(options, "--")
	}
	command := "rabbitmqctl " + verb + "_policy -p"
	for _, word := range slices.Concat([]string{vhost}, options, arguments) {
		command += " " + answer.ShellQuote(word)
	}
	return command
}
