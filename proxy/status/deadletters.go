package status

import (
	"fmt"
	"strings"

	"rabbitonce/proxy/output"
	"rabbitonce/proxy/output/remedy"
)

// ConditionDeadLetters names the condition of a queue whose dead letters need an operator.
const ConditionDeadLetters = "dead-letters"

// DeadLetterRemedy says how to deal with the dead letters of QUEUE.
const DeadLetterRemedy remedy.Text = "`rabbitonce dead-letters QUEUE` shows them by cause, with the next step. " +
	"`rabbitonce console` does the same in a browser."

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
// replica's recent dead letters decide instead. It names no cause, because a replica cannot tell which ones are left.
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

	if s.DeadLetterQueue == "" { // DEADLETTER_MODE=reject
		notice.Meanwhile = "The broker sent them to the queue's dead-letter exchange (DEADLETTER_MODE=reject). " +
			"If it could not route them to a queue, it has dropped them."
		notice.Remedy = "Before you send one again, run `rabbitonce inspect QUEUE ID`, which says whether its work may be done."
	}
	return notice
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
