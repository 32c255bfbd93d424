package console

import (
	"slices"
	"time"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"rabbitonce/proxy/broker/republish"
	"rabbitonce/proxy/deadletters"
	"rabbitonce/proxy/deadletters/letter"
	"rabbitonce/proxy/output"
	"rabbitonce/proxy/status/failure"
)

// This file shows the list on which an operator decides about dead letters whose work may be done. Each button selects
// one dead letter, because a retry of several would repeat the work of some.

// unknownOutcomesNotice leads from a list with count unknown outcomes to the list that has only those.
func (s selection) unknownOutcomesNotice(count int) g.Node {
	if count == 0 {
		return nil
	}

	text := "The outcome of " + output.Plural(count, "message") + " is unknown: the service may have done the work."
	decideURL := s.withUnknownOutcome().url("queue")
	if count == 1 {
		return noticeWithButton(text, primaryButton(decideURL, "Decide about each"))
	}
	return noticeWithButton(text, buttonRow(s.compareButton(), button(decideURL, "Decide about each")))
}

// actionForFinishedWork returns the action that removes a dead letter whose work the service has done.
func (q *queue) actionForFinishedWork() bulkAction {
	if q.deadLetters.CanRecordSuccess() {
		return doneAction
	}
	return discardAction
}

// howToDecide gives the advice that the commands print, for a list with these unknown outcomes.
func (s selection) howToDecide(listed deadletters.Tally) g.Node {
	if s.queue.deadLetters.AllAwaitRetry(listed) {
		return warningBox(failure.RetryIfNotFound)
	}

	return h.Section(h.Class("notice warning"),
		h.P(g.Text(failure.LookInTheService)),
		h.Ul(
			h.Li(g.Text("If the work is there: "), h.B(g.Text(s.queue.actionForFinishedWork().label))),
			h.Li(g.Text("If it is missing: "), h.B(g.Text("Retry"))),
			h.Li(g.Text("If you cannot tell, leave the dead letter here.")),
		),
		g.If(listed.Undecided > 1, buttonRow(s.compareButton())),
	)
}

// decisionRow shows the time, cause and body of a dead letter, with a button for each decision.
func (s selection) decisionRow(dead deadletters.Summary) g.Node {
	id := listedID(dead)
	decide := func(action bulkAction) g.Node {
		address := s.url("confirm", "name", dead.Name.String(), "do", action.name)
		return button(address, action.label, h.Aria("label", action.label+": "+id), keepsTicks())
	}

	return h.Li(
		h.Div(h.Class("spread"),
			h.Div(h.Class("who"),
				h.Div(h.Class("id"), s.ticks.checkBox(dead), s.queue.deadLetterLink(dead), copiesNote(dead)),
				h.Small(g.Text(formatTime(dead.DeadAt)+" UTC, "+formatAge(dead.DeadAt)), s.queue.eventOf(dead)),
			),
			buttonRow(decide(s.queue.actionForFinishedWork()), decide(retryAction)),
		),
		h.P(s.queue.tags(dead), g.Text(dead.Cause)),
		excerptLines(dead.Excerpt),
		g.If(dead.Excerpt.IsPartial, s.queue.wholeBody(dead)),
	)
}

// leftOutNotice says why a retry of the selection leaves some dead letters out, and leads to their list.
func (s selection) leftOutNotice(leftOut letter.LeftOut) g.Node {
	next := button(s.withUnknownOutcome().url("queue"), "Decide about each")

	if !leftOut.IsUnknownOutcome() {
		label := "List them"
		if s.queue.Ordering.Enabled() && leftOut.Doubt != letter.DoubtOld { // only one retry of all keeps their order
			label += " with the others"
		}

		listed, err := s.only(leftOut)
		next = g.If(err == nil, button(listed.url("queue"), label))
	}

	return noticeWithButton(leftOut.Notice(), next)
}

// only narrows s to the dead letters that a retry leaves out for one doubt.
func (s selection) only(leftOut letter.LeftOut) (selection, error) {
	if leftOut.Doubt != letter.DoubtOld {
		s.selector.Reasons = nil
		err := s.selector.Set(leftOut.Option, leftOut.Value)
		return s, err
	}

	// An old dead letter that is also left out for its reason is counted there.
	guard := s.queue.deadLetters.RetryGuard()
	isLeftOut := func(reason string) bool {
		return guard.Doubt(s.selector, republish.DeadLetter{Reason: reason}) == letter.Doubt(reason)
	}
	if len(s.selector.Reasons) == 0 {
		s.selector.Reasons = slices.DeleteFunc(republish.RedriveReasons(), isLeftOut)
	}

	s.selector.Until = time.Time{} // it is later, or none would be left out as old
	err := s.selector.Set(leftOut.Option, leftOut.Value)
	return s, err
}

// needsDecisions reports whether a retry of several dead letters leaves out the unknown outcomes of q.
func (q *queue) needsDecisions() bool {
	return q.deadLetters.RetryGuard().UnknownOutcomes
}
