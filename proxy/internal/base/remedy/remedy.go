// Package remedy completes the commands in a text for operators, so that they work when they are pasted.
package remedy

import (
	"regexp"
	"strings"

	"rabbitonce/proxy/answer"
)

// queuePlaceholder matches a command for QUEUE with its options, or QUEUE alone.
var queuePlaceholder = regexp.MustCompile(`rabbitonce [a-z-]+ QUEUE\b(?: --reason [a-z-]+| --[a-z-]+(?: [A-Z]+\b)?)*|\bQUEUE\b`)

// ForQueue replaces the placeholder QUEUE in text with the queue's name, quoted for a shell.
func ForQueue(text, queue string) string {
	return queuePlaceholder.ReplaceAllStringFunc(text, func(match string) string {
		if match == "QUEUE" {
			return answer.ShellQuote(queue)
		}

		words := strings.Fields(match) // rabbitonce COMMAND QUEUE OPTIONS...
		command := words[1]
		options := words[3:]
		return answer.Command(command, []string{queue}, options...)
	})
}

// commands are those that need the settings of the process.
const commands = "advise|check|console|copy-records|create-store|dead-letters|drain|forget|inspect|log-level|pause|" +
	"redrive|replicas|resume|retry-now"

// CommandStart is the pattern of the first two words of such a command. It tells a command from a sentence such as
// "rabbitonce tries again".
const CommandStart = `rabbitonce (?:` + commands + `)\b`

// WithEnvFile adds --env-file to each command in text. It leaves alone a text that has this option, and a command that
// is quoted as a value. An empty path changes nothing.
func WithEnvFile(text, path string) string {
	if path == "" || strings.Contains(text, "--env-file") {
		return text
	}

	// Only the beginning of a command is certain: its arguments can run into the sentence, or follow "--".
	command := regexp.MustCompile("(?:^|[\\s`(])" + CommandStart)
	return command.ReplaceAllStringFunc(text, func(match string) string {
		return strings.Replace(match, "rabbitonce ", "rabbitonce --env-file "+answer.ShellQuote(path)+" ", 1)
	})
}
