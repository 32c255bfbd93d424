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
// with one key changed. It does so only if the policy is for that queue alone: another queue can depend on any key, as a delay
// queue does on its TTL. No remedy makes a queue refuse messages that others publish to it.

// Redeclare starts the remedy for an argument, which the broker cannot change in an existing queue. Deleting a queue deletes its
// bindings too, and the broker drops what is published or due for a retry until they are back.
const Redeclare = "stop its publishers, let it and every delay queue that feeds it run empty, " + recreate

// recreate includes consumers, because the broker refuses a declaration with the old arguments.
const recreate = "change any consumer or publisher that declares it, delete it, and create it and its bindings again, "

// oneAtATime is needed because each command repeats the other keys as they are now.
const oneAtATime = ", and check again before you change another key: "

func (f *finder) redeclare() string {
	if f.role == roleDeadLetters || f.role == roleDestination {
		return "deleting the queue deletes its dead letters, so stop what sends them and export them first. Then " + recreate
	}
	return Redeclare
}

// separate is the remedy for a key in a policy that other queues may share. difference says how a policy for this queue must differ.
func (f *finder) separate(s setting, difference string) string {
	ours := f.Type == broker.TypeQuorum && (f.role == roleWait || f.role == roleDeadLetters)
	if ours && s.from.has(s.key) { // it needs no policy
		return f.narrow()
	}
	return fmt.Sprintf("leave the shared policy as it is, and add a copy of %s with the pattern %s, a higher priority and %s",
		s.from.title(), broker.Pattern([]string{f.Name}), difference)
}

func (f *finder) narrow() string {
	return "keep the policy's keys, on which other queues may depend, and " +
		"narrow its pattern so that it leaves out " + f.Name + " and still matches the others. Then check again"
}

// remove takes a key out of where it comes from.
func (f *finder) remove(s setting) string {
	if s.from == nil {
		return f.redeclare() + "without x-" + s.key
	}
	definition := maps.Clone(s.from.Definition)
	delete(definition, s.key)
	shared := !s.from.isOnlyFor(f.Name)
	switch {
	case shared && len(definition) == 0:
		return f.narrow()
	case shared:
		return f.separate(s, "no "+s.key)
	case len(definition) > 0:
		return "remove the key from the policy" + oneAtATime + s.from.command(f.vhost, definition)
	case !s.from.operator && len(f.reading.policies) > 1, s.from.operator && len(f.reading.operatorPolicies) > 1:
		return "delete the policy, since that is its only key. The queue then gets the next policy that matches, so look at that one first"
	}
	return "delete the policy, since that is its only key: " + s.from.rabbitmqctl("clear", f.vhost, nil, s.from.Name)
}

// change gives a key another value in the policy that it comes from.
func (f *finder) change(s setting, value any) string {
	if s.from == nil {
		return fmt.Sprintf("%swith x-%s %v", f.redeclare(), s.key, value)
	}
	if !s.from.isOnlyFor(f.Name) {
		return f.separate(s, fmt.Sprintf("%s %v", s.key, value))
	}

	definition := maps.Clone(s.from.Definition)
	definition[s.key] = value
	return fmt.Sprintf("set %s to %v in the policy%s%s", s.key, value, oneAtATime, s.from.command(f.vhost, definition))
}

// raiseDeliveryLimit keeps the key in its policy. Without the key, classic queues would start to follow that policy.
func (f *finder) raiseDeliveryLimit(s setting) string {
	if s.from == nil {
		return fmt.Sprintf("%swithout x-%s, or with %d or more", Redeclare, s.key, broker.ArrivalLimit)
	}
	return f.change(s, defaultDeliveryLimit)
}

func (f *finder) liftDeliveryLimit(s setting) string {
	switch {
	case s.from != nil && f.version < 400:
		return f.change(s, harmlessDeliveryLimit)
	case s.from != nil:
		return f.change(s, -1)
	case f.Arguments["x-"+s.key] != nil: // a policy of -1 does not override it
		return f.remove(s)
	case f.reading == nil || f.guessed:
		return `add "` + keyDeliveryLimit + `": -1 to the queue's policy, or create one if it has none; a second policy would replace the first` +
			". If other queues share the policy, add the key to a copy for this queue alone, with a higher priority" +
			". This shows the policy: rabbitmqctl list_queues -p " + answer.ShellQuote(f.vhost) + " name policy"
	case f.policy == nil: // its priority lets any later policy win
		own := Policy{Name: "no-delivery-limit-" + f.Name, Pattern: broker.Pattern([]string{f.Name}), ApplyTo: "queues", Priority: -1}
		return "the queue has no policy, so create one: " + own.command(f.vhost, map[string]any{s.key: -1})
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
