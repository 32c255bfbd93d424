package policy

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/output/remedy"
)

// A policy such as ^orders or .* also covers the dead-letter queue and the wait queues. Only one policy applies to a
// queue, so a shield takes them out of it: a policy of higher priority for these queues alone. The shared policy stays
// as it is. The operator sets the shield, because a replica must not override the broker's owner.

// shieldPriority is the least priority of a shield. It leaves room for policies that the team adds later.
const shieldPriority = 100

// canShield reports whether a shield removes the danger of a setting. None outranks an operator policy, and the keys of
// a policy that only may apply must not replace those in force.
func (f *dangerFinder) canShield(s setting) bool {
	isShared := s.policy != nil && !s.policy.isOnlyFor(f.queue.Name)
	return f.isOurQueue() && isShared && s.policy.kind == regularPolicy && !f.guessed
}

// isOurQueue reports whether the queue serves only rabbitonce, so that the team depends on no key of its policy.
func (f *dangerFinder) isOurQueue() bool {
	return f.role == roleWait || f.role == roleDeadLetters && !f.mayBeDelayQueue(f.queue)
}

// adviseShield returns the advice to set a shield. It is the same for all dangers of one policy, so one command ends them.
func (f *dangerFinder) adviseShield(s setting) remedy.Text {
	shield := f.shieldAgainst(s.policy)
	advice := "leave the shared policy as it is, and give rabbitonce's queues their own: " + shield.setCommand(f.vhost, shield.Definition)
	if s.key != keyTTL {
		return advice
	}

	file := f.cfg.DeadLetterQueue + ".jsonl"
	save := remedy.Command("dead-letters discard", []string{f.cfg.Name}, "--all", "--backup", file)
	restore := remedy.Command("dead-letters import", []string{f.cfg.Name, file})
	return advice + remedy.Sprintf(". Dead letters that are there already keep their expiry, so then move them to a file with %s, "+
		"and at once bring them back with %s", save, restore)
}

// shieldAgainst returns the shield for those of the source's own queues that a policy covers.
func (f *dangerFinder) shieldAgainst(shared *Policy) Policy {
	source := f.cfg.Name
	shield := Policy{
		Name:       "rabbitonce-" + source,
		ApplyTo:    "queues",
		Priority:   max(shieldPriority, f.reading.policies[0].Priority+1), // the list is sorted by priority
		Definition: harmlessKeys(shared),
	}

	var names []string // as regular expressions
	needsNoLimit := shared.has(keyDeliveryLimit)

	if rules, isCovered := f.rulesUnder(shared, f.cfg.DeadLetterQueue); isCovered && !f.mayBeDelayQueue(rules) {
		names = append(names, regexp.QuoteMeta(f.cfg.DeadLetterQueue))

		_, isLimited := rules.deliveryLimit()
		needsNoLimit = needsNoLimit || isLimited && f.reading.Knows(rules.Name)
	} else {
		shield.Name += "-wait" // another policy may call for a shield of the dead-letter queue
	}

	for _, wait := range broker.WaitQueues(f.cfg) {
		if _, isCovered := f.rulesUnder(shared, wait.Queue); isCovered {
			names = appendUnique(names, waitPattern(source, wait.Queue))
		}
	}

	if needsNoLimit && f.queue.version >= version4 { // RabbitMQ 3 has no limit without the key
		shield.Definition[keyDeliveryLimit] = unlimitedDeliveries
	}
	shield.Pattern = "^(" + strings.Join(names, "|") + ")$"
	return shield
}

// rulesUnder returns the rules of a queue under a policy, and whether that policy may be the one in force on it.
func (f *dangerFinder) rulesUnder(policy *Policy, queue string) (queueRules, bool) {
	if queue == "" { // reject mode has no dead-letter queue
		return queueRules{}, false
	}

	possible, _ := f.reading.rulesOf(f.known.declared(queue), f.queue.version)
	if i := slices.IndexFunc(possible, func(rules queueRules) bool { return rules.policy == policy }); i >= 0 {
		return possible[i], true
	}
	return queueRules{}, false
}

// waitPattern matches a wait queue, and those that another RETRY_BACKOFF would add.
func waitPattern(source, waitQueue string) string {
	if waitQueue == config.WorkQueueName(source) {
		return regexp.QuoteMeta(waitQueue)
	}
	return regexp.QuoteMeta(source+".wait.") + "[0-9][0-9.hms]*"
}

// harmlessKeys returns a policy's keys without those that delete or hide messages. A policy needs at least one key, so it
// sets overflow, which has no effect without a length limit, to the value that wait queues need.
func harmlessKeys(policy *Policy) map[string]any {
	dangerous := []string{keyTTL, keyExpires, keyMaxLength, keyMaxBytes, keyDeliveryLimit}

	keys := maps.Clone(policy.Definition)
	maps.DeleteFunc(keys, func(key string, _ any) bool {
		return slices.Contains(dangerous, key) || strings.HasPrefix(key, "delayed-retry-")
	})

	keys[keyOverflow] = "reject-publish"
	return keys
}
