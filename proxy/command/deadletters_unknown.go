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

// printHowToDecide follows a list or its groups, of which count dead letters have the reason unknown-outcome.
func (c *deadLetterCall) printHowToDecide(count int) {
	if count == 0 {
		return
	}

	c.printf("\n%d dead letter(s) have an unknown outcome. ", count)
	if c.queue.RetryGuard().Searches {
		options := c.listedOptions(cmp.Or(c.selector.Until, time.Now()))
		c.printf("%s\nIf that goes for all: %s\nOtherwise: ", failure.RetryIfNotFound, c.commandFor("retry", options...))
	}

	c.printf("Decide about each, by the NAME that the list shows:\n")
	c.printf("%s", c.howToDecide("NAME"))

	if count > 1 {
		place := cmp.Or(c.list.by, "PLACE")
		c.printf("\nOr decide about all by one query. --by names a value that the service saves, such as json:/orderId: %s\n",
			c.commandFor("list", append(c.unknownOutcomesWithout(), "--by", place, "--values")...))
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

// mayBeDone reports whether only a look into the service can tell if the work of a dead letter is done.
func mayBeDone(detail deadletters.Detail) bool {
	if detail.Reason == dedup.ReasonUnknownOutcome.String() {
		return true
	}

	followsUnknownOutcome := detail.Record != nil && detail.Record.EverUnknown && !detail.NotFound
	return followsUnknownOutcome && detail.CanBeDone
}
