package policy

import (
	"fmt"
	"slices"
	"strings"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/config"
)

// After a wait, these headers name the wait queue, the reason "expired" and the default exchange.
const (
	firstDeathQueue    = "x-first-death-queue"
	firstDeathReason   = "x-first-death-reason"
	firstDeathExchange = "x-first-death-exchange"
	lastDeathExchange  = "x-last-death-exchange"
)

// death is what the broker's headers say of a dead letter.
type death struct {
	queue     string
	reason    string
	exchanges []string // it was published to one of these
}

// firstDeath warns of each headers exchange on the route that recognizes the source queue's dead letters by their first death.
func (f *finder) firstDeath(q *config.Queue) {
	t := tracer{reading: f.reading, source: f.rules}
	t.trace(f.Name)

	var exchanges []string
	for at := range t.visited {
		if f.reading.exchanges[at.exchange].Type == "headers" {
			exchanges = appendNew(exchanges, at.exchange)
		}
	}
	slices.Sort(exchanges)

	for _, exchange := range exchanges {
		f.firstDeathAt(exchange, q)
	}
}

func (f *finder) firstDeathAt(exchange string, q *config.Queue) {
	if alternate, certain := f.reading.alternateOf(exchange); alternate != "" || !certain {
		return
	}
	bindings := f.reading.bindingsFrom[exchange]

	fresh := death{queue: f.Name, reason: "rejected"}
	for _, b := range f.reading.bindingsTo[f.Name] {
		fresh.exchanges = append(fresh.exchanges, b.Source)
	}
	usual := slices.DeleteFunc(slices.Clone(bindings), func(b binding) bool { return !fresh.isSelectedBy(b) })

	var missed []string
	for _, wait := range broker.WaitQueues(q) {
		waited := death{queue: wait.Queue, reason: "expired", exchanges: []string{""}}
		if !slices.ContainsFunc(bindings, waited.isSelectedBy) {
			missed = append(missed, wait.Queue)
		}
	}
	if len(usual) == 0 || len(missed) == 0 {
		return
	}

	s, _ := f.word(keyExchange)
	effect := fmt.Sprintf("the exchange %s is bound by x-first-death-* or %s, which change once a message has waited, "+
		"so the broker can drop its dead letter", exchange, lastDeathExchange)
	remedy := fmt.Sprintf("bind %s to the exchange %s once for each of %s, with only the arguments x-match=all-with-x and %s=that name, "+
		"and keep its other bindings", f.nameDestinations(usual), exchange, quoteAll(missed, ", "), firstDeathQueue)
	f.warn(s, effect, remedy)
}

// isSelectedBy reports whether a binding asks for this death's queue, or for nothing but its reason and exchange.
// A binding that asks for other headers too may be meant for another service's messages.
func (d death) isSelectedBy(b binding) bool {
	filter, _ := b.Arguments.(map[string]any)
	match, _ := filter["x-match"].(string)
	if !strings.HasSuffix(match, "-with-x") { // the broker then ignores headers that start with "x-"
		return false
	}
	if filter[firstDeathQueue] == d.queue {
		return true
	}

	for header, value := range filter {
		if header != "x-match" && !d.has(header, value) {
			return false
		}
	}
	return len(filter) > 1
}

func (d death) has(header string, value any) bool {
	switch header {
	case firstDeathReason:
		return value == d.reason
	case firstDeathExchange, lastDeathExchange:
		name, isText := value.(string)
		return isText && slices.Contains(d.exchanges, name)
	}
	return false
}
