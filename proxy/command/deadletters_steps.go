package command

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/deadletters"
	"rabbitonce/proxy/deadletters/letter"
	"rabbitonce/proxy/output"
	"rabbitonce/proxy/status/failure"
)

// This file leads from one step to the next, when one query settles many unknown outcomes: list prints the values and the
// done command, and done prints the retry of the rest. --until keeps later dead letters out of both commands. Older ones can
// appear too, through an import, so each step passes a checksum to the next in --expect.

const noMatchWarning = "the list has no value of these dead letters. A query that has failed looks the same, and so do " +
	"the wrong column, several columns and the file of an earlier query. " +
	"Retry only if none of their work was done, not even outside the database, such as a charge at a payment provider"

const timeInFileName = "20060102-150405"

// exportFile names the export that stands in for the backup of done. The arguments are options of done, so that it can
// name the same file in its undo.
func exportFile(until time.Time, checksum string) string {
	if checksum == "" {
		return "backup.jsonl"
	}
	return output.ShellQuote("backup-" + until.UTC().Format(timeInFileName) + "-" + checksum + ".jsonl")
}

// printValues prints only the values of the selected dead letters, and to standard error what to do with them.
func printValues(ctx context.Context, c *deadLetterCall, asSQL bool) error {
	ctx, stop := c.untilSignal(ctx)
	defer stop()

	question, scan, err := c.queue.Ask(ctx, c.selector, c.printProgress)
	if err != nil {
		return err
	}
	if err := c.reportSkipped(scan); err != nil {
		return err
	}
	if len(question.Values) == 0 && len(question.Members) > 0 {
		return output.Usagef("no dead letter has a usable value at %s. %s", c.selector.By, describePlaces(question.Places))
	}

	if asSQL {
		c.printf("%s\n", letter.SQLList(question.Values))
	} else {
		for _, value := range question.Values {
			c.printf("%s\n", value)
		}
	}

	for _, line := range c.stepsAfterList(question, scan) {
		c.printNote(line)
	}
	return nil
}

// describePlaces offers the places of a dead letter, with its values.
func describePlaces(places []letter.Field) string {
	const maxShown = 12

	var texts []string
	for _, place := range places[:min(len(places), maxShown)] {
		texts = append(texts, fmt.Sprintf("%s (%s)", output.ShellQuote(place.Name), output.DisplayID(output.ListedID(place.Value))))
	}
	if len(texts) == 0 {
		return "The first dead letter offers no place for --by."
	}
	return "With --by, the first dead letter offers: " + strings.Join(texts, ", ")
}

// stepsAfterList returns the lines that follow a listing of all values.
func (c *deadLetterCall) stepsAfterList(question *deadletters.Question, scan deadletters.Scan) (lines []string) {
	if question.Younger > 0 {
		lines = append(lines, fmt.Sprintf("%d dead letter(s) are younger than FORWARD_TIMEOUT, so their requests may still be running. "+
			"The steps leave them out: list them again from %s on.", question.Younger, output.FormatMoment(question.AskAgainAt)))
	}
	if question.WithoutValue > 0 {
		lines = append(lines, fmt.Sprintf("%d dead letter(s) have no value at %s that a query can ask for. The steps leave them out.",
			question.WithoutValue, c.selector.By))
	}

	isIncomplete := scan.Held || scan.Delayed || c.selector.List != nil // the steps would select more than was listed
	if isIncomplete || question.UnknownOutcomes == 0 {
		return lines
	}
	if len(question.Values) == 0 {
		return append(lines, describePlaces(question.Places))
	}
	if several, ok := errors.AsType[deadletters.SeveralEventsError](question.Refusal); ok {
		return slices.Concat(lines, []string{output.Sentence(several.Error())}, c.listsOfEachEvent(several))
	}

	if c.selector.By.IsID() {
		lines = append(lines, "These are message IDs. If the application does not save those, begin again. "+describePlaces(question.Places))
	}

	answerFile := "saved-" + time.Now().UTC().Format(timeInFileName) + ".txt" // not that of an earlier listing

	return append(lines,
		fmt.Sprintf("Ask the application's database which of these %s it has, once neither can still be working on the requests. "+
			"Include drafts and deleted items.", output.Plural(len(question.Values), "value")),
		"The query must prove this event's work: an order's row shows that it was created, but not that it was paid.",
		"Let it select only that same value, and save its result as "+answerFile+".",
		failure.LookOutsideTheDatabase,
		"The next step settles those, and prints how to retry the rest: "+c.doneCommand(question, answerFile))
}

// doneCommand returns the command that settles the dead letters in answerFile. In a container, that file is outside.
func (c *deadLetterCall) doneCommand(question *deadletters.Question, answerFile string) string {
	action := c.actionForFinishedWork()
	options := append(c.stepOptions(question.Until), "--expect", question.Checksum)
	if canWriteHere() {
		return c.commandFor(action, append(options, "--ids", answerFile)...)
	}

	// It appends, because a second run of the command no longer finds what the first has removed.
	backup := c.commandFor("export", c.listedOptions(question.Until)...) + " >>" + exportFile(question.Until, question.Checksum)
	return backup + " && " + c.commandFor(action, append(options, "--ids", "-", "--no-backup", "--yes")...) + " <" + answerFile
}

// listsOfEachEvent returns the commands that list the values of the most frequent events, one event each.
func (c *deadLetterCall) listsOfEachEvent(several deadletters.SeveralEventsError) (lines []string) {
	const maxShown = 10

	for _, event := range several.Events[:min(len(several.Events), maxShown)] {
		options := c.selectionWithout("routing-key", "type")
		if event.RoutingKey != "" {
			options = append(options, "--routing-key", letter.JoinList([]string{event.RoutingKey}))
		}
		if event.Type != "" {
			options = append(options, "--type", letter.JoinList([]string{event.Type}))
		}

		if event.Event().String() == "" {
			lines = append(lines, fmt.Sprintf("  %d have neither: settle them last", event.Count))
		} else {
			lines = append(lines, "  "+c.commandFor("list", append(options, "--by", c.selector.By.String(), "--values")...))
		}
	}
	return lines
}

// stepAfterDone returns the notes that lead from settling the list of --ids to the retry of the rest.
func (c *deadLetterCall) stepAfterDone() (notes []string) {
	if c.expect == "" || c.selector.Until.IsZero() { // no listing has led here, so the query may not cover the rest
		return nil
	}

	list := c.scan.List
	if c.expect != list.Checksum {
		return []string{"The dead letters have changed since the listing, so the query may not cover the rest. " + c.beginAgain()}
	}

	expect := list.RestChecksum
	if list.MatchesNone() {
		expect = list.Checksum // with which the retry asks
		notes = append(notes, "Warning: "+noMatchWarning+".")
	} else {
		notes = append(notes, "Before you retry the rest, look for their work outside the database, such as a charge at a payment provider.")
	}

	options := append(c.stepOptions(c.selector.Until), "--expect", expect, "--except", c.list.ids)
	if c.list.column != "" {
		options = append(options, "--column", c.list.column)
	}

	purpose := "To retry the rest"
	if c.list.ids == "-" {
		purpose += ", with the same input"
	}
	return append(notes, purpose+": "+c.commandFor("retry", options...))
}

// beginAgain leads back to the first step.
func (c *deadLetterCall) beginAgain() string {
	options := append(c.unknownOutcomesWithout("until"), "--by", c.selector.By.String(), "--values")
	return "Begin again, with a new query: " + c.commandFor("list", options...)
}

// listedOptions returns the options that select the listed unknown outcomes at any later time.
func (c *deadLetterCall) listedOptions(until time.Time) []string {
	return append(c.unknownOutcomesWithout("until"), "--until", output.FormatMoment(until))
}

// stepOptions is like listedOptions, but also compares the same values.
func (c *deadLetterCall) stepOptions(until time.Time) []string {
	options := c.listedOptions(until)
	if !c.selector.By.IsID() {
		options = append(options, "--by", c.selector.By.String())
	}
	return options
}

// unknownOutcomesWithout is like selectionWithout, but selects only unknown outcomes unless the operator has given reasons.
func (c *deadLetterCall) unknownOutcomesWithout(names ...string) []string {
	options := c.selectionWithout(names...)
	if len(c.selector.Reasons) == 0 {
		options = append(options, "--reason", dedup.ReasonUnknownOutcome.String())
	}
	return options
}

// selectionWithout returns the options that have filled the selector, except those with these names. An age in --since
// becomes a time.
func (c *deadLetterCall) selectionWithout(names ...string) (options []string) {
	for pair := range slices.Chunk(*c.selectorWords, 2) {
		name, value := strings.TrimPrefix(pair[0], "--"), pair[1]
		if name == "since" {
			value = output.FormatMoment(c.selector.Since)
		}
		if !slices.Contains(names, name) {
			options = append(options, pair[0], value)
		}
	}
	return options
}
