package policy

import (
	"cmp"
	"regexp"
	"slices"
	"sort"
	"strings"

	"rabbitonce/proxy/broker"
)

// Policy is a policy or an operator policy, as the management API lists it (https://www.rabbitmq.com/docs/policies).
type Policy struct {
	Name       string         `json:"name"`
	Vhost      string         `json:"vhost"`
	Pattern    string         `json:"pattern"`
	ApplyTo    string         `json:"apply-to"`
	Priority   int64          `json:"priority"`
	Definition map[string]any `json:"definition"`

	operator bool
	matcher  *regexp.Regexp // nil if the pattern needs more of PCRE than Go has
}

// classicLeaderLocator is the version from which classic queues accept queue-leader-locator (rabbitmq-server, pull request 11565).
const classicLeaderLocator = 400

// foreignKeys make the broker skip a whole policy for a queue of that type: unsupported_policies in rabbit_classic_queue.erl and
// rabbit_quorum_queue.erl. Keys that this version may accept are left out, because a policy that may apply must count.
func foreignKeys(kind string, version int) []string {
	switch kind {
	case broker.TypeClassic:
		keys := []string{keyDeliveryLimit, keyStrategy, "max-age", "stream-max-segment-size-bytes", "initial-cluster-size"}
		if version >= 300 && version < classicLeaderLocator {
			keys = append(keys, "queue-leader-locator")
		}
		return keys
	case broker.TypeQuorum:
		return []string{
			"max-priority", "queue-mode", "queue-master-locator", "max-age", "stream-max-segment-size-bytes", "initial-cluster-size",
			"ha-mode", "ha-params", "ha-sync-mode", "ha-promote-on-shutdown", "ha-promote-on-failure",
		}
	}
	return nil
}

// prepare sorts a list by falling priority, and compiles its patterns.
func prepare(list []Policy, operator bool) {
	sort.Slice(list, func(i, j int) bool {
		a, b := list[i], list[j]
		return cmp.Or(cmp.Compare(b.Priority, a.Priority), cmp.Compare(a.Name, b.Name)) < 0
	})
	for i := range list {
		list[i].operator = operator
		list[i].matcher, _ = regexp.Compile(list[i].Pattern)
	}
}

// reaches reports whether the policy is for queues of this type.
func (p *Policy) reaches(kind string, version int) bool {
	forKind := slices.Contains([]string{"", "all", "queues", kind + "_queues"}, p.ApplyTo)
	return forKind && !slices.ContainsFunc(foreignKeys(kind, version), p.has)
}

func (p *Policy) reachesExchanges() bool {
	return slices.Contains([]string{"", "all", "exchanges"}, p.ApplyTo)
}

// isOnlyFor reports whether the pattern is the queue's full name. A dot counts as one even if it is not escaped.
func (p *Policy) isOnlyFor(queue string) bool {
	unescape := strings.NewReplacer(`\.`, ".", `\-`, "-")
	return unescape.Replace(p.Pattern) == unescape.Replace(broker.Pattern([]string{queue}))
}

func (p *Policy) has(key string) bool { return p != nil && p.Definition[key] != nil }

// candidates returns the policies of a prepared list of which one applies to the name; nil stands for none. There are several
// if priorities are tied, or if a pattern cannot be evaluated here, which guessed reports.
func candidates(list []Policy, name string, reaches func(*Policy) bool) (all []*Policy, guessed bool) {
	var matched *Policy
	for i := range list {
		switch p := &list[i]; {
		case matched != nil && p.Priority < matched.Priority:
			return all, guessed
		case !reaches(p):
		case p.matcher == nil:
			all, guessed = append(all, p), true
		case p.matcher.MatchString(name):
			all, matched = append(all, p), p
		}
	}
	if matched == nil {
		all = append(all, nil)
	}
	return all, guessed
}

// named finds the policy that the broker has named for a queue. The empty name is found, as nil.
func named(list []Policy, name string) (p *Policy, found bool) {
	if i := slices.IndexFunc(list, func(p Policy) bool { return p.Name == name }); i >= 0 {
		return &list[i], true
	}
	return nil, name == ""
}
