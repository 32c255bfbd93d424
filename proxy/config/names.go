package config

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"
)

// Names is a comma-separated list of distinct queue names.
type Names []string

// List joins the names for a message.
func (n Names) List() string { return cmp.Or(strings.Join(n, ", "), "not set") }

// EnvDecode implements envconfig's decoder.
func (n *Names) EnvDecode(value string) error {
	*n = nil
	for part := range strings.SplitSeq(value, ",") {
		name := strings.TrimSpace(part)
		switch {
		case name == "":
			continue
		case !utf8.ValidString(name):
			return fmt.Errorf("%q is not UTF-8, as a queue name must be", name)
		case hasLineBreak(name):
			return fmt.Errorf("%q has a line break in it: separate queues with commas", name)
		case len(name) > maxQueueName:
			return fmt.Errorf("a queue name has at most %d bytes", maxQueueName)
		case slices.Contains(*n, name):
			return fmt.Errorf("%q is listed twice", name)
		}
		*n = append(*n, name)
	}
	return nil
}

// hasLineBreak reports whether RabbitMQ would change the name: it drops line breaks when it declares a queue.
func hasLineBreak(name string) bool { return strings.ContainsAny(name, "\r\n") }

// checkSourceNames refuses names that are legal, but far more often a comment or a list with the wrong separator.
func (c *Config) checkSourceNames(env *environment) {
	if c.QueuesVerbatim {
		return
	}
	const wayOut = "If the queue really has this name, set QUEUES_VERBATIM=true"
	for _, name := range c.QueueNames {
		text, _, comment := strings.Cut(name, "#")
		likely := strings.Join(strings.Fields(strings.ReplaceAll(text, ";", " ")), ",")
		switch {
		case comment:
			env.problem("QUEUES", "%q seems to include a comment: did you mean %q? %s", name, likely, wayOut)
		case likely != name:
			env.problem("QUEUES", "%q would be one queue, because only commas separate queues: did you mean %q? %s", name, likely, wayOut)
		}
	}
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
