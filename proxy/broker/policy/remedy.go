package policy

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/output"
	"rabbitonce/proxy/output/remedy"
)

// Only one policy applies to a queue, so a second one would replace the user's. A remedy therefore prints the policy in
// force with one key changed. It does so only if the policy is for that queue alone: another queue can depend on any
// key, as a delay queue does on its TTL. For our own queues, see shield.go. No remedy makes a queue refuse messages that
// others publish to it.

// Redeclare starts the remedy for an argument, which the broker cannot change in an existing queue. Deleting a queue
// deletes its bindings too, and the broker drops what is published or due for a retry until they are back.
const Redeclare = "stop its publishers, let it and every delay queue that feeds it run empty, " + recreate

// recreate is the end of the advice to declare a queue again. It mentions consumers, because the broker refuses a
// declaration with the old arguments.
const recreate = "change any consumer or publisher that declares it, delete it, and create it and its bindings again, "

// oneAtATime precedes a command that changes a policy. Each command repeats the policy's other keys as they are now, so
// a second command would undo the first.
const oneAtATime = ", and check again before you change another key: "

// adviseRedeclaring returns the start of the advice to declare the queue again. The caller appends what to change.
func (f *dangerFinder) adviseRedeclaring() remedy.Text {
	if f.role == roleDeadLetters || f.role == roleDestination {
		return "deleting the queue deletes its dead letters, so stop what sends them and export them first. Then " + recreate
	}
	return Redeclare
}

// adviseOwnPolicy returns the remedy for a setting in a policy that other queues may share. difference says how the
// queue's own policy must differ from the shared policy.
func (f *dangerFinder) adviseOwnPolicy(s setting, difference string) remedy.Text {
	// Our own quorum queues need no policy, so it is enough to exclude them from the policy that sets the key.
	needsNoPolicy := f.isOurQueue() && f.queue.Type == broker.TypeQuorum
	if needsNoPolicy && s.policy.has(s.key) {
		return f.adviseNarrowing()
	}

	return remedy.Sprintf("leave the shared policy as it is, and add a copy of %s with the pattern %s, "+
		"a higher priority and %s",
		s.policy.title(), broker.Pattern([]string{f.queue.Name}), difference)
}

// adviseNarrowing returns the advice to exclude the queue from a shared policy.
func (f *dangerFinder) adviseNarrowing() remedy.Text {
	return "keep the policy's keys, on which other queues may depend, and " +
		"narrow its pattern so that it leaves out " + remedy.Prose(f.queue.Name) + " and still matches the others. Then check again"
}

// adviseRemoving returns the advice to remove a setting from the argument or the policy that it comes from.
func (f *dangerFinder) adviseRemoving(s setting) remedy.Text {
	if s.policy == nil {
		return f.adviseRedeclaring() + "without x-" + remedy.Prose(s.key)
	}
	if f.canShield(s) {
		return f.adviseShield(s)
	}

	otherKeys := maps.Clone(s.policy.Definition)
	delete(otherKeys, s.key)
	shared := !s.policy.isOnlyFor(f.queue.Name)

	switch {
	case shared && len(otherKeys) == 0: // a copy without the key would be empty
		return f.adviseNarrowing()
	case shared:
		return f.adviseOwnPolicy(s, "no "+s.key)
	case len(otherKeys) > 0:
		return "remove the key from the policy" + oneAtATime + s.policy.setCommand(f.vhost, otherKeys)
	}
	return f.adviseDeleting(s.policy)
}

// adviseDeleting returns the advice to delete a policy whose only key is dangerous. It includes the command only if no
// other policy could take the deleted policy's place.
func (f *dangerFinder) adviseDeleting(policy *Policy) remedy.Text {
	sameKind := f.reading.policies
	if policy.kind == operatorPolicy {
		sameKind = f.reading.operatorPolicies
	}

	if len(sameKind) > 1 {
		return "delete the policy, since that is its only key. " +
			"The queue then gets the next policy that matches, so look at that one first"
	}

	var noOptions []string
	command := policy.rabbitmqctl("clear", f.vhost, noOptions, policy.Name)
	return "delete the policy, since that is its only key: " + command
}

// adviseChanging returns the advice to give a setting another value, in the argument or the policy that it comes from.
func (f *dangerFinder) adviseChanging(s setting, value any) remedy.Text {
	if s.policy == nil {
		return remedy.Sprintf("%swith x-%s %v", f.adviseRedeclaring(), s.key, value)
	}
	if f.canShield(s) {
		return f.adviseShield(s)
	}
	if !s.policy.isOnlyFor(f.queue.Name) {
		return f.adviseOwnPolicy(s, fmt.Sprintf("%s %v", s.key, value))
	}

	definition := maps.Clone(s.policy.Definition)
	definition[s.key] = value
	return remedy.Sprintf("set %s to %v in the policy%s%s", s.key, value, oneAtATime, s.policy.setCommand(f.vhost, definition))
}

// adviseHigherDeliveryLimit returns the advice to raise a delivery limit. In a policy the key is changed and not
// removed, because without the key that policy would start to apply to classic queues.
func (f *dangerFinder) adviseHigherDeliveryLimit(s setting) remedy.Text {
	if s.policy == nil {
		return remedy.Sprintf("%swithout x-%s, or with %d or more", Redeclare, s.key, broker.ArrivalLimit)
	}
	return f.adviseChanging(s, defaultDeliveryLimit)
}

// adviseNoDeliveryLimit returns the advice to lift a delivery limit, which depends on where the limit comes from.
func (f *dangerFinder) adviseNoDeliveryLimit(limit setting) remedy.Text {
	switch {
	case limit.policy != nil && f.queue.version < version4: // RabbitMQ 3 has no value for "unlimited"
		return f.adviseChanging(limit, harmlessDeliveryLimit)
	case limit.policy != nil:
		return f.adviseChanging(limit, unlimitedDeliveries)
	case f.queue.argument(limit.key) != nil: // a policy cannot lift the limit of an argument
		return f.adviseRemoving(limit)
	}

	// The limit is the broker's default, which a policy must override.
	if f.reading == nil {
		return remedy.Sprintf(liftLimitInUnknownPolicy+". "+config.StaysUntilPoliciesAreRead+showPolicy, output.ShellQuote(f.vhost))
	}
	if f.guessed {
		return remedy.Sprintf(liftLimitInUnknownPolicy+showPolicy, output.ShellQuote(f.vhost))
	}

	if f.queue.policy == nil {
		newPolicy := Policy{
			Name:     "no-delivery-limit-" + f.queue.Name,
			Pattern:  broker.Pattern([]string{f.queue.Name}),
			ApplyTo:  "queues",
			Priority: -1, // lets any later policy win
		}
		definition := map[string]any{limit.key: unlimitedDeliveries}
		return "the queue has no policy, so create one: " + newPolicy.setCommand(f.vhost, definition)
	}

	// Advise adding the key to the policy in force.
	limitInPolicy := limit
	limitInPolicy.policy = f.queue.policy
	return f.adviseChanging(limitInPolicy, unlimitedDeliveries)
}

// title names the policy in a sentence.
func (p *Policy) title() string {
	if p.kind == operatorPolicy {
		return "the operator policy " + p.Name
	}
	return "the policy " + p.Name
}

// setCommand returns the shell command that sets the policy with the given definition.
func (p *Policy) setCommand(vhost string, definition map[string]any) remedy.Text {
	var encoded strings.Builder
	encoder := json.NewEncoder(&encoded)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(definition) // cannot fail: the definition was decoded from JSON

	options := []string{"--priority", fmt.Sprint(p.Priority)}
	if p.ApplyTo != "" {
		options = append(options, "--apply-to", p.ApplyTo)
	}

	return p.rabbitmqctl("set", vhost, options, p.Name, p.Pattern, strings.TrimSpace(encoded.String()))
}

// rabbitmqctl returns a quoted shell command for this kind of policy. verb is "set" or "clear".
func (p *Policy) rabbitmqctl(verb, vhost string, options []string, arguments ...string) remedy.Text {
	subcommand := verb + "_policy"
	if p.kind == operatorPolicy {
		subcommand = verb + "_operator_policy"
	}

	looksLikeOption := func(argument string) bool { return strings.HasPrefix(argument, "-") }
	var endOfOptions []string
	if slices.ContainsFunc(arguments, looksLikeOption) {
		endOfOptions = []string{"--"}
	}

	command := "rabbitmqctl " + subcommand + " -p"
	for _, word := range slices.Concat([]string{vhost}, options, endOfOptions, arguments) {
		command += " " + output.ShellQuote(word)
	}
	return remedy.Shell(command)
}

const liftLimitInUnknownPolicy = `add "` + keyDeliveryLimit + `": -1 to the queue's policy, or create one if it has none; ` +
	"a second policy would replace the first" +
	". If other queues share the policy, add the key to a copy for this queue alone, with a higher priority"

// showPolicy is a format that takes the quoted vhost.
const showPolicy = ". This shows the policy: `rabbitmqctl list_queues -p %s name policy`"
