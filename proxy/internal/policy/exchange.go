package policy

import (
	"slices"
	"strings"
)

// The types of exchange that route by the routing key alone.
const (
	typeDirect = "direct"
	typeTopic  = "topic"
	typeFanout = "fanout"
)

// exchange is an exchange as the management API lists it.
type exchange struct {
	Name      string         `json:"name"`
	Type      string         `json:"type"`
	Arguments map[string]any `json:"arguments"`
}

// binding leads from an exchange to a queue or to another exchange.
type binding struct {
	Source          string `json:"source"`
	Key             string `json:"routing_key"`
	Destination     string `json:"destination"`
	DestinationType string `json:"destination_type"`
	Arguments       any    `json:"arguments"`
}

func (b binding) leadsToExchange() bool { return b.DestinationType == "exchange" }

func (b binding) leadsToQueue(name string) bool { return !b.leadsToExchange() && b.Destination == name }

func (b binding) hasSameDestination(other binding) bool {
	return b.Destination == other.Destination && b.DestinationType == other.DestinationType
}

func (e exchange) routesByKey() bool {
	return e.Type == typeDirect || e.Type == typeTopic || e.Type == typeFanout
}

// matches reports whether a message with this routing key is known to follow one of the exchange's bindings.
func (e exchange) matches(b binding, key string) bool {
	switch e.Type {
	case typeDirect:
		return b.Key == key
	case typeTopic:
		return matchesTopic(b.Key, key)
	}
	return e.Type == typeFanout
}

// matchesTopic takes * for one word of the key, and # for any number of words.
func matchesTopic(pattern, key string) bool {
	words := topicWords(key)
	matched := make([]bool, len(words)+1) // matched[n]: the pattern so far matches the first n words
	matched[0] = true

	for _, part := range topicWords(pattern) {
		next := make([]bool, len(matched))
		next[0] = part == "#" && matched[0]
		for i, word := range words {
			if part == "#" {
				next[i+1] = next[i] || matched[i+1]
			} else {
				next[i+1] = matched[i] && (part == "*" || part == word)
			}
		}
		matched = next
	}
	return matched[len(words)]
}

// topicWords splits a key as the broker does: a word can be empty, but the empty key has none.
func topicWords(key string) []string {
	if key == "" {
		return nil
	}
	return strings.Split(key, ".")
}

func hasWildcard(pattern string) bool {
	words := topicWords(pattern)
	return slices.Contains(words, "*") || slices.Contains(words, "#")
}

// alternateOf returns the exchange that gets what matches no binding, or "". It is not certain if several policies may apply and
// they differ.
func (r *Reading) alternateOf(name string) (alternate string, certain bool) {
	if argument, ok := r.exchanges[name].Arguments[keyAlternate].(string); ok {
		return argument, argument != "" // the default exchange is not followed here
	}

	possible, _ := candidates(r.policies, name, (*Policy).reachesExchanges)
	alternates := make([]string, len(possible))
	for i, p := range possible {
		if p.has(keyAlternate) {
			alternates[i], _ = p.Definition[keyAlternate].(string)
		}
	}
	alternates = slices.Compact(alternates)
	return alternates[0], len(alternates) == 1
}

// certainKeys returns the routing keys that messages of a source queue are known to have: first the queue's name, which a wait
// queue or a redrive gives them, and then the literal keys of its bindings.
func (r *Reading) certainKeys(queue string) []string {
	keys := []string{queue}
	if r == nil {
		return keys
	}

	for _, b := range r.bindingsTo[queue] {
		kind := r.exchanges[b.Source].Type
		literalTopic := kind == typeTopic && !hasWildcard(b.Key)
		if kind == typeDirect || literalTopic {
			keys = appendNew(keys, b.Key)
		}
	}
	return keys
}

// likelyKeys adds examples for the queue's bindings with wildcards: each pattern itself, and the keys of the dead-letter
// exchange's bindings that it matches. They show which queues get dead letters, but never that a binding is missing.
func (r *Reading) likelyKeys(source rules) []string {
	keys := r.certainKeys(source.Name)
	if r == nil {
		return keys
	}

	target, _ := source.deadLetterTarget()
	for _, in := range r.bindingsTo[source.Name] {
		if r.exchanges[in.Source].Type != typeTopic || !hasWildcard(in.Key) {
			continue
		}
		keys = appendNew(keys, in.Key)
		for _, out := range r.bindingsFrom[target.Exchange] {
			if target.Exchange != "" && matchesTopic(in.Key, out.Key) {
				keys = appendNew(keys, out.Key)
			}
		}
	}
	return keys
}

func appendNew[T comparable](list []T, item T) []T {
	if slices.Contains(list, item) {
		return list
	}
	return append(list, item)
}
