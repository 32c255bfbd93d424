package status

import (
	"regexp"

	"rabbitonce/proxy/answer"
)

// queueArgument is where the name of a queue belongs in a command that a text names.
var queueArgument = regexp.MustCompile(`\bQUEUE\b`)

// remedyFor is the remedy with the queue's name in its commands.
func (n Notice) RemedyFor(queue string) string {
	return queueArgument.ReplaceAllLiteralString(n.Remedy, answer.ShellQuote(queue))
}
