package policy

import (
	"context"
	"slices"
	"strings"

	"rabbitonce/proxy/config"
)

// BindingMistake is an entry of RABBITMQ_BIND that the broker accepts, but that evidently matches no message.
type BindingMistake struct {
	What   string
	Remedy string
}

// findMistake returns what is wrong with a binding's key, or nil. exchangeType is "" if it is unknown.
func findMistake(queue *config.Queue, wanted config.Binding, exchangeType string) *BindingMistake {
	mayUseKey := exchangeType == "" || exchangeType == typeTopic || exchangeType == typeDirect
	if !mayUseKey || slices.Contains(queue.EncodedBind, wanted) {
		return nil
	}

	const ifMeant = ". If your routing keys do contain that character, percent-encode it"
	entry := wanted.String()
	hasInnerWildcard := func(word string) bool { return len(word) > 1 && strings.ContainsAny(word, "*#") }

	switch {
	case strings.Trim(wanted.Key, `"'`) != wanted.Key:
		return &BindingMistake{entry + " has quotes, which the broker takes as part of the key", "remove them" + ifMeant}

	case exchangeType == typeDirect && strings.ContainsAny(wanted.Key, "*#"):
		return &BindingMistake{
			entry + " has a wildcard, which a direct exchange takes literally",
			"list each routing key in RABBITMQ_BIND, or name a topic exchange" + ifMeant,
		}

	case slices.ContainsFunc(config.TopicWords(wanted.Key), hasInnerWildcard):
		return &BindingMistake{
			entry + " has * or # inside a word, where the broker takes it literally",
			"write a wildcard as a whole word between dots: orders.* matches one more word, and orders.# any number" + ifMeant,
		}
	}
	return nil
}

// MistakeIn returns what is wrong with the key of a queue's binding, or nil. b is nil without the management API.
func (b *Bindings) MistakeIn(queue *config.Queue, wanted config.Binding) *BindingMistake {
	if b == nil {
		return findMistake(queue, wanted, "")
	}
	return findMistake(queue, wanted, b.exchanges[wanted.Exchange].Type)
}

// readBoundExchanges fetches the exchanges, if their types decide whether a binding of the queue is a mistake.
func (r *Reading) readBoundExchanges(ctx context.Context, api *client, queue *config.Queue) (err error) {
	mayBeMistake := func(wanted config.Binding) bool { return findMistake(queue, wanted, typeDirect) != nil }
	if r.exchanges != nil || !slices.ContainsFunc(queue.Bind, mayBeMistake) {
		return nil
	}

	r.exchanges, err = api.exchanges(ctx)
	return ignorePermanent(err)
}

// BindingMistakes describes each evidently wrong entry of the queue's RABBITMQ_BIND, with its remedy.
func (g *Guard) BindingMistakes() []string {
	g.mu.Lock()
	defer g.mu.Unlock()

	return g.bindingMistakes
}

// learnFailedReading ends the wait for the exchanges' types.
func (g *Guard) learnFailedReading() {
	g.mu.Lock()
	defer g.mu.Unlock()

	g.readingFailed = true
	g.judgeBindingsLocked()
}

// judgeBindingsLocked updates the BindingMistakes.
func (g *Guard) judgeBindingsLocked() {
	if g.broker.HasAPI && g.reading == nil && !g.readingFailed { // the first reading may show that the exchange ignores keys
		return
	}

	var exchanges map[string]exchange
	if g.reading != nil {
		exchanges = g.reading.exchanges
	}

	var found []string
	for _, wanted := range g.queue.Bind {
		mistake := findMistake(g.queue, wanted, exchanges[wanted.Exchange].Type)
		if mistake != nil {
			found = append(found, mistake.What+": "+mistake.Remedy)
		}
	}
	g.bindingMistakes = found
}
