package command

import (
	"cmp"
	"fmt"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/deadletters"
	"rabbitonce/proxy/status/failure"
)

// This file tells the operator how to decide about a dead letter whose work may be done. Each change that it suggests
// selects one dead letter, because a retry of several would repeat the work of some. deadletters_steps.go settles many.

// printHowToDecide follows a list with these unknown outcomes.
func (c *deadLetterCall) printHowToDecide(listed deadletters.Tally) {
	if listed.Undecided == 0 {
		return
	}

	c.printf("\n%d dead letter(s) have an unknown outcome. ", listed.Undecided)
	if c.queue.AllAwaitRetry(listed) {
		options := c.listedOptions(cmp.Or(c.selector.Until, time.Now()))
		c.printf("%s\nTo retry: %s\n", failure.RetryIfNotFound, c.commandFor("retry", options...))
		return
	}

	c.printf("Decide about each, by its NAME:\n%s", c.howToDecide("NAME"))
	if listed.Undecided > 1 {
		place := cmp.Or(c.list.by, "PLACE")
		c.printf("\nOr compare all with your database, by a value that the service saves, such as json:/orderId: %s\n",
			c.commandFor("list", append(c.unknownOutcomesWithout(), "--by", place, "--sql")...))
	}
}

// toDo returns the steps for one dead letter, or "" if its work is known to be missing.
func (c *deadLetterCall) toDo(detail deadletters.Detail) string {
	name := detail.Name.String()
	switch {
	case !c.mayBeDone(detail):
		return ""
	case detail.NotFound && c.queue.Searches():
		return failure.RetryIfNotFound + "\nTo retry: " + c.commandFor("retry", name)
	default:
		return c.howToDecide(name)
	}
}

// howToDecide returns the lines that say what to do with the dead letter of this name.
func (c *deadLetterCall) howToDecide(name string) string {
	return fmt.Sprintf("%s\nIf the work is there: %s\nIf it is missing: %s\n",
		failure.LookInTheService, c.commandFor(c.actionForFinishedWork(), name), c.commandFor("retry", name))
}

// actionForFinishedWork returns the action that removes a dead letter whose work the service has done.
func (c *deadLetterCall) actionForFinishedWork() string {
	if c.queue.CanRecordSuccess() {
		return "done"
	}
	return "discard"
}

// mayBeDone reports whether the work of a dead letter may be done, or may yet be.
func (c *deadLetterCall) mayBeDone(detail deadletters.Detail) bool {
	if detail.Reason == dedup.ReasonUnknownOutcome.String() || c.queue.DoubtsRejection(detail.Reason, detail.Status) {
		return true
	}

	followsUnknownOutcome := detail.Record != nil && detail.Record.EverUnknown && !detail.NotFound
	return followsUnknownOutcome && detail.CanBeDone
}
