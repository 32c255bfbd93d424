package command

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/deadletters"
	"rabbitonce/proxy/deadletters/reader"
	"rabbitonce/proxy/output"
	"rabbitonce/proxy/output/remedy"
	"rabbitonce/proxy/records/inspect"
	"rabbitonce/proxy/status/failure"
)

const (
	inspectSearchTimeout    = 20 * time.Second
	maxInspectedDeadLetters = 20
)

// deadLetterFindings is what the dead-letter queue holds for one message ID.
type deadLetterFindings struct {
	DeadLetters []foundDeadLetter `json:"dead_letters"`
	Problem     string            `json:"dead_letters_problem,omitempty"` // why there may be more

	queue            string   // the dead-letter queue
	searchCommand    string   // searches the dead letters for the ID as a text
	longerIDCommands []string // inspect the dead letters whose IDs contain this ID
}

// foundDeadLetter is a dead letter with the operator's next step.
type foundDeadLetter struct {
	deadletters.Summary
	Show string `json:"show"` // the command that prints it in full
	ToDo string `json:"to_do"`
}

// findDeadLetters reads the dead letters with one ID, and leaves them in their queue. from is the option --from, and
// records are those of the ID. A failure is only noted in the result, because inspect must work without the broker.
func findDeadLetters(
	ctx context.Context, c *invocation, from, messageID string, records []inspect.RecordInfo,
) deadLetterFindings {
	findings := deadLetterFindings{DeadLetters: []foundDeadLetter{}}

	call := &deadLetterCall{from: from}
	if err := call.open(c); err != nil {
		findings.Problem = err.Error()
		return findings
	}
	findings.queue = call.queue.DeadLetterQueue()
	findings.searchCommand = call.commandFor("list", "--text", messageID)

	summaries, longerIDs, err := call.listWithID(ctx, messageID)
	findings.Problem = output.ErrText(err)
	for _, dead := range summaries {
		findings.DeadLetters = append(findings.DeadLetters, foundDeadLetter{
			Summary: dead,
			Show:    call.commandFor("show", dead.Name.String()),
			ToDo:    call.nextStep(dead, records),
		})
	}
	for _, id := range longerIDs {
		findings.longerIDCommands = append(findings.longerIDCommands, call.inspectCommandFor(id))
	}

	return findings
}

// listWithID returns the dead letters with one ID and the longer IDs that contain it, as far as it could read them.
// An error says why there may be more.
func (c *deadLetterCall) listWithID(ctx context.Context, messageID string) ([]deadletters.Summary, []string, error) {
	ctx, stop := c.untilSignal(ctx)
	defer stop()
	ctx, cancel := context.WithTimeout(ctx, inspectSearchTimeout)
	defer cancel()

	listAll := c.commandFor("list", "--id-contains", messageID)
	err := c.queue.CheckHarmlessToRead(ctx)
	if errors.Is(err, deadletters.ErrDeliveryLimit) {
		return nil, nil, fmt.Errorf("%w. Remove the limit as %s advises, or, if it is 3 or more, run: %s",
			err, c.pasteable("`rabbitonce check`"), listAll)
	}
	if err != nil {
		return nil, nil, err
	}

	listing, longerIDs, err := c.queue.FindID(ctx, messageID, maxInspectedDeadLetters, c.printProgress)

	switch {
	case err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded):
		err = fmt.Errorf("reading took more than %v. To read without a time limit: %s", inspectSearchTimeout, listAll)
	case err == nil && listing.Held:
		err = errors.New(reader.HeldNotice)
	case err == nil && listing.Delayed:
		err = errors.New(c.pasteable(reader.DelayedNotice))
	case err == nil && listing.Total > maxInspectedDeadLetters:
		err = fmt.Errorf("%d have this ID. To list them: %s", listing.Total, listAll)
	}

	return listing.DeadLetters, longerIDs, err
}

// nextStep tells the operator what to do with a dead letter, given the records of its ID.
func (c *deadLetterCall) nextStep(dead deadletters.Summary, records []inspect.RecordInfo) string {
	command := func(action string) string { return "`" + c.commandFor(action, "--name", dead.Name.String()) + "`" }

	if dead.Reason == dedup.ReasonConflict.String() {
		return "compare it with the first message that had this ID. " + failure.ConflictAdvice
	}

	const wasSent = "observe mode has sent it, although another message had this ID. "
	switch dead.Reason {
	case failure.ConflictSent:
		return wasSent + failure.ConflictSentAdvice
	case failure.ConflictUnknown:
		return wasSent + failure.ConflictUnknownAdvice
	}

	for _, record := range records {
		switch record.State {
		case dedup.StateDone.String():
			return "a message with this ID has succeeded. If this is the same event, run " + command("discard")
		case dedup.StateProcessing.String(), dedup.StateWaiting.String():
			return "a message with this ID is being processed: wait for its outcome"
		}
		if dead.Reason == dedup.ReasonUnknownOutcome.String() && dead.SearchedInVain && c.queue.Searches() {
			return failure.RetryIfNotFound + " To retry, run " + command("retry")
		}
		if record.EverUnknown && record.ToDo != "" {
			return record.ToDo
		}
	}

	// An unknown outcome would have left a record.
	recordWouldRemain := time.Since(dead.DeadAt) < c.queue.Retention()
	if dead.Reason == dedup.ReasonAttemptsExhausted.String() && recordWouldRemain {
		return "fix the service and run " + command("retry") +
			". If the store has lost records, or this ID was forgotten, check in the service first"
	}

	if dead.Reason == dedup.ReasonUnknownOutcome.String() || c.queue.DoubtsRejection(dead.Reason, dead.Status) {
		return failure.CheckTheService + ". If so, run " + command(c.actionForFinishedWork()) + ". If not, run " + command("retry")
	}

	switch dead.Reason {
	case dedup.ReasonRejected.String():
		return "fix the service and run " + command("retry") + ", or correct the message with " + command("edit")
	case dedup.ReasonMissingID.String():
		return "DEDUP_ID_FROM finds its ID now: run " + command("retry")
	default: // without a record, an unknown outcome cannot be ruled out
		return failure.CheckTheService + ". If so, run " + command("discard") + ". If not, fix the cause and run " + command("retry")
	}
}

// printDeadLetterFindings prints the dead letters of an ID. It also says if there may be more.
func printDeadLetterFindings(c *invocation, findings deadLetterFindings, commands []remedy.Text, now time.Time) {
	printField := func(name, value string) {
		if value != "" {
			c.printf("  %-16s %s\n", name, output.Escape(value))
		}
	}

	for _, dead := range findings.DeadLetters {
		c.printf("dead letter %s in %s\n", dead.Name, findings.queue)
		printField("event", dead.Event().String())
		printField("reason", dead.Reason)
		if !dead.DeadAt.IsZero() {
			printField("dead", dead.DeadAt.Format(time.RFC3339)+", "+output.RelativeTime(dead.DeadAt, now))
		}
		if dead.Status != 0 {
			printField("status", strconv.Itoa(dead.Status))
		}
		printField("cause", dead.Cause)
		printField("details", dead.Show)
		printField("to do", c.pasteable(remedy.Restore(dead.ToDo, commands...)))
		c.printf("\n")
	}

	if findings.Problem == "" {
		return
	}
	c.printf("Could not see all dead letters: %s\n", output.Escape(findings.Problem))
	if findings.searchCommand != "" {
		c.printf("Once that is solved, search them: %s\n", findings.searchCommand)
	}
}
