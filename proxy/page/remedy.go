package page

import (
	"regexp"
	"strings"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/internal/base/remedy"
)

var (
	// sentenceBreak matches a full stop, and captures the beginning of the next sentence.
	sentenceBreak = regexp.MustCompile(`\. ([A-Z]|rabbitonce )`)

	// commandPattern matches a command with its options. Commands without QUEUE are listed, because a sentence can also
	// begin with "rabbitonce tries".
	commandPattern = regexp.MustCompile(
		`rabbitonce (?:[a-z-]+ QUEUE|check|console|create-store|drain|replicas|resume)\b(?: --[a-z-]+(?: [A-Z]+\b)?)*`)

	optionPattern = regexp.MustCompile(`\B--[a-z-]+`)
	queuePattern  = regexp.MustCompile(`\bQUEUE\b`)
)

// remedySteps says what to do about a notice, one sentence a line. Its commands name the first affected queue.
func remedySteps(notice noticeGroup, envFile string) g.Node {
	var steps g.Group
	lines := sentenceBreak.ReplaceAllString(notice.Remedy, ".\n$1")
	for sentence := range strings.SplitSeq(lines, "\n") {
		steps = append(steps, h.Li(remedySentence(sentence, notice.queues[0], envFile)))
	}

	if notice.Command != "" {
		steps = append(steps, h.Li(commandCode(notice.Command)))
	}

	isQueueSpecific := notice.Command != "" || queuePattern.MatchString(notice.Remedy)
	if isQueueSpecific && len(notice.queues) > 1 {
		steps = append(steps, h.Li(g.Text("Do the same for the other affected queues.")))
	}

	return g.Group{h.P(h.B(g.Text("What to do"))), h.Ul(h.Class("steps"), steps)}
}

// remedySentence shows a sentence with its commands as code, and with queue in place of QUEUE.
func remedySentence(sentence, queue, envFile string) g.Node {
	showCommand := func(command string) g.Node {
		return commandCode(remedy.WithEnvFile(remedy.ForQueue(command, queue), envFile))
	}
	showProse := func(prose string) g.Node {
		return g.Text(queuePattern.ReplaceAllLiteralString(prose, answer.ShellQuote(queue)))
	}

	return markMatches(sentence, commandPattern, showCommand, showProse)
}

// commandCode shows a command as code. Each option gets an element, so that no line breaks at its hyphens.
func commandCode(command string) g.Node {
	showOption := func(option string) g.Node { return h.Span(g.Text(option)) }

	return h.Code(markMatches(command, optionPattern, showOption, g.Text))
}

// markMatches shows the matches of pattern in text with showMatch, and the text around them with showRest.
func markMatches(text string, pattern *regexp.Regexp, showMatch, showRest func(string) g.Node) g.Group {
	matches := pattern.FindAllString(text, -1)

	var nodes g.Group
	for i, rest := range pattern.Split(text, -1) {
		nodes = append(nodes, showRest(rest))
		if i < len(matches) {
			nodes = append(nodes, showMatch(matches[i]))
		}
	}
	return nodes
}
