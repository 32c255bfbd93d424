package config

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"
)

// Names is a list of distinct queue names: comma-separated, or a JSON list.
type Names []string

// List returns the names as QUEUES takes them, or "not set" if there are none.
func (n Names) List() string { return cmp.Or(FormatQueueList(n...), "not set") }

const writeJSONList = `write a JSON list, like QUEUES='["Shop.OrderPlaced, Shop_billing", "orders"]'`

// EnvDecode implements envconfig's decoder.
func (n *Names) EnvDecode(value string) error {
	*n = nil
	for _, name := range ParseQueueList(value) {
		switch {
		case name == "":
			return errors.New("the list has an empty name: remove it")
		case !utf8.ValidString(name):
			return fmt.Errorf("%q is not UTF-8, as a queue name must be", name)
		case hasLineBreak(name):
			return fmt.Errorf("%q has a line break in it: separate queues with commas", name)
		case len(name) > maxQueueName:
			return fmt.Errorf("a queue name has at most %d bytes", maxQueueName)
		case slices.Contains(*n, name):
			return fmt.Errorf("%q is listed twice: remove one. If it is only a part of a name with a comma, %s", name, writeJSONList)
		}
		*n = append(*n, name)
	}
	return nil
}

// hasLineBreak reports whether name contains a line break, which RabbitMQ would drop when it declares the queue.
func hasLineBreak(name string) bool { return strings.ContainsAny(name, "\r\n") }

// likelyMeant returns the value of QUEUES that a name was probably meant to be: "a; b # note" becomes "a,b". Blanks,
// ; and # are legal in a queue name, but more often come from a comment or a wrong separator.
func likelyMeant(name string) string {
	withoutComment, _, _ := strings.Cut(name, "#")
	names := strings.Fields(strings.ReplaceAll(withoutComment, ";", " "))
	return strings.Join(names, ",")
}

// isSuspiciousName reports whether a queue name looks like a mistake, and neither QUEUES_VERBATIM nor a JSON list
// confirms it.
func (c *Config) isSuspiciousName(name string) bool {
	return !c.QueuesVerbatim && !c.queuesInJSON && likelyMeant(name) != name
}

// Declares reports whether a source queue is declared if it is missing. A name that may be a mistake needs
// QUEUES_VERBATIM.
func (c *Config) Declares(queue string) bool {
	return c.RabbitMQDeclare && !c.queuesDamaged && !c.isSuspiciousName(queue)
}

// checkSourceNames notes the form of QUEUES, and warns of names in it that may be mistakes.
func (c *Config) checkSourceNames(env *environment) {
	value, _ := env.Lookup("QUEUES")
	c.queuesInJSON = IsJSONQueueList(value)

	// One name in brackets is legal. Unless it is declared, a mistake shows as a missing queue.
	mayDeclareMistake := c.RabbitMQDeclare && isNameInBrackets(value)
	c.queuesDamaged = !c.QueuesVerbatim && (isDamagedJSON(value) || mayDeclareMistake)
	if c.queuesDamaged {
		c.warnOfDamagedList(env)
	}

	remedy := "If the queue really has this name, set QUEUES_VERBATIM=true"
	if c.RabbitMQDeclare {
		remedy += "; until then it is consumed if it exists, but not declared"
	}

	for _, name := range c.QueueNames {
		if !c.isSuspiciousName(name) {
			continue
		}
		if strings.Contains(name, "#") {
			env.warn("QUEUES", "%q seems to include a comment: did you mean %q? %s", name, likelyMeant(name), remedy)
		} else {
			env.warn("QUEUES", "%q is one queue, because only commas separate queues: did you mean %q? %s",
				name, likelyMeant(name), remedy)
		}
	}
}

// warnOfDamagedList warns that QUEUES was probably meant as a JSON list.
func (c *Config) warnOfDamagedList(env *environment) {
	remedy := "If the queues really have these names, set QUEUES_VERBATIM=true"
	if c.RabbitMQDeclare {
		remedy += "; until then they are consumed if they exist, but not declared"
	}

	env.warn("QUEUES", "the value is no JSON list, so it names the queues %q: %s. %s", []string(c.QueueNames), writeJSONList, remedy)
}

// checkQueueNames checks the names of the dead-letter queue and the wait queues.
func (q *Queue) checkQueueNames(env *environment) {
	if !utf8.ValidString(q.DeadLetterQueue) || hasLineBreak(q.DeadLetterQueue) {
		env.problem("DEADLETTER_QUEUE", "%q is not a queue name, which is one line of UTF-8", q.DeadLetterQueue)
	}
	if len(q.DeadLetterQueue) > maxQueueName {
		env.problem("DEADLETTER_QUEUE", "%q is longer than the %d bytes that a queue name may have: set a shorter one",
			q.DeadLetterQueue, maxQueueName)
	}

	for _, step := range WaitSteps(q.Retry.Backoff, q.Retry.Hold) {
		if len(WaitQueueName(q.Name, step)) > maxQueueName {
			env.problem("QUEUES", "%q is too long: its wait queue %s would have more than %d bytes",
				q.Name, WaitQueueName("{queue}", step), maxQueueName)
			break
		}
	}

	if q.DeadLetterQueue == q.Name {
		env.problem("DEADLETTER_QUEUE", "is the source queue %q itself: a dead letter would be consumed again", q.Name)
	}
}
