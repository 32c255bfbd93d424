package policy

import (
	"fmt"
	"slices"
	"strings"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/config"
)

// The broker sets these headers only once. After a wait, they name the wait queue and the reason "expired".
const (
	firstDeathQueue  = "x-first-death-queue"
	firstDeathReason = "x-first-death-reason"
)

// firstDeath warns of a headers exchange that recognizes the source queue's dead letters by their first death.
func (f *finder) firstDeath(q *config.Queue) {
	target, _ := f.deadLetterTarget()
	if f.reading == nil || f.reading.exchanges[target.Exchange].Type != "headers" {
		return
	}
	if alternate, certain := f.reading.alternateOf(target.Exchange); alternate != "" || !certain {
		return
	}

	bindings := f.reading.bindingsFrom[target.Exchange]
	var missed []string
	for _, wait := range broker.WaitQueues(q) {
		if len(boundByFirstDeath(bindings, wait.Queue, "expired")) == 0 {
			missed = append(missed, wait.Queue)
		}
	}
	usual := boundByFirstDeath(bindings, f.Name, "rejected")
	if len(usual) == 0 || len(missed) == 0 {
		return
	}

	s, _ := f.word(keyExchange)
	effect := "that exchange is bound by x-first-death-*, which names the wait queue once a message has waited, " +
		"so the broker can drop its dead letter"
	remedy := fmt.Sprintf("bind %s to the exchange %s once for each of %s, with only the arguments x-match=all-with-x and %s=that name, "+
		"and keep its other bindings", f.nameDestinations(usual), target.Exchange, quoteAll(missed, ", "), firstDeathQueue)
	f.warn(s, effect, remedy)
}

// boundByFirstDeath returns the bindings that ask for this queue, or for nothing but this reason.
func boundByFirstDeath(bindings []binding, queue, reason string) []binding {
	return slices.DeleteFunc(slices.Clone(bindings), func(b binding) bool {
		filter, _ := b.Arguments.(map[string]any)
		match, _ := filter["x-match"].(string)
		if !strings.HasSuffix(match, "-with-x") { // the broker then ignores headers that start with "x-"
			return true
		}

		byReasonAlone := len(filter) == 2 && filter[firstDeathReason] == reason
		return filter[firstDeathQueue] != queue && !byReasonAlone
	})
}
