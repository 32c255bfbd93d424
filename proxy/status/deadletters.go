package status

import (
	"fmt"
	"slices"
	"strings"

	"rabbitonce/dedup"
	"rabbitonce/proxy/output"
	"rabbitonce/proxy/output/remedy"
	"rabbitonce/proxy/status/failure"
	"rabbitonce/proxy/status/unknown"
)

// ConditionDeadLetters names the condition of a queue whose dead letters need an operator.
const ConditionDeadLetters = "dead-letters"

// DeadLetterRemedy says how to deal with the dead letters of QUEUE.
const DeadLetterRemedy remedy.Text = "`rabbitonce console` shows them by cause in a browser, where you can retry, " +
	"correct or discard them. " +
	"In a terminal, `rabbitonce dead-letters QUEUE` does that. " +
	"If the reason is unknown-outcome, first check whether the service did the work. For many, one query does that: " +
	"begin with `rabbitonce dead-letters list QUEUE --reason unknown-outcome --by PLACE --values`, with a PLACE such as json:/orderId."

const rejectModeEffect = "The broker sent them to the queue's dead-letter exchange (DEADLETTER_MODE=reject). " +
	"If it could not route them to a queue, it has dropped them."

const rejectModeRemedy remedy.Text = "`rabbitonce inspect QUEUE` shows the reasons of this replica's dead letters that have an ID. " +
	"Check that this exchange routes the key QUEUE to a queue: a retried or redriven message has that key. " +
	"`rabbitonce check` names a missing binding, if it can read policies. " +
	"If a reason is unknown-outcome, first look in the service, and do what `rabbitonce inspect QUEUE ID` says. " +
	"If it is conflict, first discard that dead letter, or send it under a new ID. " +
	"For the others, fix the cause, then run `rabbitonce redrive QUEUE --from NAME` with the name of that queue."

// DeadLettersWait begins the notice of a queue whose dead letters could be counted.
const DeadLettersWait = "dead letters are waiting"

// WithDeadLetterCount puts a number into a text that says that dead letters are waiting. It leaves other texts as they are.
func WithDeadLetterCount(text string, count int) string {
	counted := output.Number(count) + " " + DeadLettersWait
	if count == 1 {
		counted = "1 dead letter is waiting"
	}
	return strings.Replace(text, DeadLettersWait, counted, 1)
}

// deadLetters returns a notice if the dead-letter queue holds messages. If the depth of that queue is unknown, this
// replica's recent dead letters decide instead.
func deadLetters(s *Snapshot) *Notice {
	depthKnown := s.DeadLettersWaiting != nil
	areWaiting := depthKnown && *s.DeadLettersWaiting > 0
	mayBeWaiting := !depthKnown && s.Recent.Sums[TallyDeadLetters] > 0
	if !areWaiting && !mayBeWaiting {
		return nil
	}

	notice := &Notice{
		What:      "messages were dead-lettered in the last 15 minutes",
		Meanwhile: "The dead-letter queue keeps each message with its reason.",
		Remedy:    DeadLetterRemedy,
	}
	if areWaiting {
		notice.What = DeadLettersWait
		notice.Said = describeDeadLetterCount(s)
		if len(s.DeadLettersSharedBy) > 0 {
			notice.What += " in a shared queue"
			notice.Meanwhile += " They may all belong to one of the queues that share it."
		}
	}

	switch {
	case s.DeadLetterQueue == "": // DEADLETTER_MODE=reject
		notice.Meanwhile = rejectModeEffect
		notice.Remedy = rejectModeRemedy
	case s.Reasons[dedup.ReasonConflict.String()] > 0:
		notice.Remedy += " If the reason is conflict, compare the message with the first that had its ID. " +
			failure.ConflictAdvice + "."
	}

	notice.Remedy += s.preventionAdvice() + s.healthPathAdvice()
	return notice
}

// preventionAdvice returns sentences to append to a remedy, which say how to avoid the unknown outcomes among this
// replica's latest dead letters. It returns "" if it knows of none.
func (s *Snapshot) preventionAdvice() remedy.Text {
	var causes []unknown.Cause
	for _, f := range s.latestDeadLetters() {
		causes = append(causes, f.Failure.WhyUnknown)
	}

	advice := s.Setup.ForUnknown(causes...)
	if advice == "" {
		return ""
	}
	return remedy.Prose(" Then remove the cause of the unknown outcomes. " + advice)
}

// latestDeadLetters returns those of this replica that may still be waiting. The list of failures also keeps the ones
// that an operator has removed.
func (s *Snapshot) latestDeadLetters() []RecentFailure {
	isOther := func(f RecentFailure) bool { return f.Failure.Kind != failure.DeadLetter }
	listed := slices.DeleteFunc(slices.Clone(s.Failures), isOther)

	if s.DeadLettersWaiting == nil {
		return slices.DeleteFunc(listed, func(f RecentFailure) bool { return !f.isRecent() })
	}
	return listed[:min(len(listed), *s.DeadLettersWaiting)]
}

// describeDeadLetterCount says how many dead letters wait, and what that count covers. The count must be known.
func describeDeadLetterCount(s *Snapshot) string {
	text := fmt.Sprintf("%d in %s", *s.DeadLettersWaiting, s.DeadLetterQueue)

	if len(s.DeadLettersSharedBy) > 0 {
		text += ", shared by " + strings.Join(s.DeadLettersSharedBy, ", ")
	}
	if s.DeadLettersBeingRead {
		text += "; a client is reading them, so the count may be out of date"
	}
	return text
}
