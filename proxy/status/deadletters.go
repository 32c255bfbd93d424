package status

import (
	"fmt"
	"strings"

	"rabbitonce/dedup"
	"rabbitonce/proxy/internal/base/remedy"
	"rabbitonce/proxy/internal/request/failure"
)

// ConditionDeadLetters names the condition of a queue whose dead letters need an operator.
const ConditionDeadLetters = "dead-letters"

// DeadLetterRemedy says how to deal with the dead letters of QUEUE.
const DeadLetterRemedy = "rabbitonce console shows them by cause in a browser, where you can retry, " +
	"correct or discard them. " +
	"In a terminal, rabbitonce dead-letters QUEUE does that. " +
	"If the reason is unknown-outcome, first check whether the service did the work."

func deadLetterAdvice() remedy.Text {
	return remedy.Restore(DeadLetterRemedy, "`rabbitonce console`", "`rabbitonce dead-letters QUEUE`")
}

const rejectModeEffect = "The broker sent them to the queue's dead-letter exchange (DEADLETTER_MODE=reject). " +
	"If it could not route them to a queue, it has dropped them."

const rejectModeRemedy remedy.Text = "`rabbitonce inspect QUEUE` shows the reasons of this replica's dead letters that have an ID. " +
	"Check that this exchange routes the key QUEUE to a queue: a retried or redriven message has that key. " +
	"With RABBITMQ_MANAGEMENT_URL, `rabbitonce check` names a missing binding. " +
	"Fix the cause, then run `rabbitonce redrive QUEUE --from NAME` with the name of that queue. " +
	"If a reason is unknown-outcome, first check whether the service did the work."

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
		Advice:    deadLetterAdvice(),
	}
	if areWaiting {
		notice.What = "dead letters are waiting"
		notice.Said = describeDeadLetterCount(s)
		if len(s.DeadLettersSharedBy) > 0 {
			notice.What += " in a shared queue"
			notice.Meanwhile += " They may all belong to one of the queues that share it."
		}
	}

	switch {
	case s.DeadLetterQueue == "": // DEADLETTER_MODE=reject
		notice.Meanwhile = rejectModeEffect
		notice.Advice = rejectModeRemedy
	case s.Reasons[dedup.ReasonConflict.String()] > 0:
		notice.Advice += " If it is conflict, compare the message with the first that had its ID. " +
			failure.ConflictAdvice + "."
	}

	notice.Advice += s.healthPathAdvice()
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
