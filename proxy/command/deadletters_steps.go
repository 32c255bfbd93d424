package command

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/broker/republish"
	"rabbitonce/proxy/deadletters"
	"rabbitonce/proxy/deadletters/letter"
	"rabbitonce/proxy/output"
	"rabbitonce/proxy/status/failure"
)

// This file leads from one step to the next, when queries settle many unknown outcomes: see deadletters.Verdict. list prints
// the values and the done command. done leads back to list, which then prints the retry. --until keeps later dead letters out
// of all steps, and --expect passes the letter.Round along.

const timeInFileName = "20060102-150405"

// exportFile names the export that stands in for the backup of done. The arguments are options of done, so that it can
// name the same file in its undo.
func exportFile(until time.Time, round *letter.Round) string {
	if round == nil {
		return "backup.jsonl"
	}
	return output.ShellQuote("backup-" + until.UTC().Format(timeInFileName) + "-" + round.Checksum + ".jsonl")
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

	question.Round.AsLines = !asSQL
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
		return slices.Concat(lines, []string{output.Sentence(several.Error())}, c.listsOfEachEvent(several, &question.Round))
	}

	answerFile := "saved-" + time.Now().UTC().Format(timeInFileName) + ".txt" // not that of an earlier listing
	if c.selector.Round != nil {
		retry := c.retryCommand(question.Until, &question.Round, answerFile)
		return append(lines, "Run the same query for these values, and save its result as "+answerFile+".", "Then: "+retry)
	}

	if c.selector.By.IsID() {
		lines = append(lines, "These are message IDs. If the application does not save those, begin again. "+describePlaces(question.Places))
	}

	return append(lines,
		fmt.Sprintf("Ask the application's database which of these %s it has, once neither can still be working on the requests.",
			output.Plural(len(question.Values), "value")),
		failure.CountWhatASuccessLeaves+" An order's row does not prove that it was paid.",
		"Select only that same value, and save the result as "+answerFile+".",
		failure.LookOutsideTheDatabase,
		"Then: "+c.doneCommand(question.Until, &question.Round, answerFile))
}

// listCommand returns the command that lists the values again.
func (c *deadLetterCall) listCommand(until time.Time, round *letter.Round) string {
	return c.stepCommand("list", until, round, valuesOption(round))
}

// valuesOption returns the option of list that prints the values in the form that the operator's query takes.
func valuesOption(round *letter.Round) string {
	if round.AsLines {
		return "--values"
	}
	return "--sql"
}

// doneCommand returns the command that settles the dead letters in answerFile.
func (c *deadLetterCall) doneCommand(until time.Time, round *letter.Round, answerFile string) string {
	action := c.actionForFinishedWork()
	if canWriteHere() {
		return c.stepCommand(action, until, round, "--ids", answerFile)
	}

	// It appends, because a second run of the command no longer finds what the first has removed.
	backup := c.commandFor("export", c.listedOptions(until)...) + " >>" + exportFile(until, round)
	return backup + " && " + c.stepCommand(action, until, round, "--ids", "-", "--no-backup", "--yes") + redirectFrom(answerFile)
}

// retryCommand returns the command that retries the dead letters of a round, if answerFile has no rows.
func (c *deadLetterCall) retryCommand(until time.Time, round *letter.Round, answerFile string) string {
	if canWriteHere() {
		return c.stepCommand("retry", until, round, "--except", answerFile)
	}
	return c.stepCommand("retry", until, round, "--except", "-") + redirectFrom(answerFile)
}

// redirectFrom passes a file to a command in a container, for which that file is outside.
func redirectFrom(path string) string {
	if path == "-" {
		return ""
	}
	return " <" + output.ShellQuote(path)
}

// stepCommand returns a command on the listed unknown outcomes and their values. It keeps the option --column.
func (c *deadLetterCall) stepCommand(action string, until time.Time, round *letter.Round, more ...string) string {
	options := c.listedOptions(until)
	if !c.selector.By.IsID() {
		options = append(options, "--by", c.selector.By.String())
	}
	if c.list.column != "" && action != "list" {
		options = append(options, "--column", c.list.column)
	}

	return c.commandFor(action, slices.Concat(options, []string{"--expect", round.String()}, more)...)
}

// listsOfEachEvent returns the commands that list the values of the most frequent events, one event each.
func (c *deadLetterCall) listsOfEachEvent(several deadletters.SeveralEventsError, round *letter.Round) (lines []string) {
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
			lines = append(lines, "  "+c.commandFor("list", append(options, "--by", c.selector.By.String(), valuesOption(round))...))
		}
	}
	return lines
}

// stepAfterDone returns the note that leads on, once the dead letters in the list of --ids are settled.
func (c *deadLetterCall) stepAfterDone(selected deadletters.Selection, result deadletters.Result) []string {
	round, until := c.selector.Round, c.selector.Until
	if round == nil || until.IsZero() { // no listing has led here, so the query may not cover the rest
		return nil
	}

	list := c.scan.List
	switch {
	case list.Verdict == deadletters.VerdictNone:
		return []string{
			"The result has no rows. If the query has run without an error, the work of all listed dead letters is missing.",
			withSameInput(c.list.ids, "To retry them") + c.retryCommand(until, round, c.list.ids),
		}
	case list.Rest == 0:
		return nil
	default:
		next := list.NextRound(*round, selected, result)
		return []string{"A result can lack rows, so ask again for the rest: " + c.listCommand(until, &next)}
	}
}

// addStepAfterRefusal adds the next step to the error of a step that has come too early.
func (c *deadLetterCall) addStepAfterRefusal(err error) error {
	round, until := c.selector.Round, c.selector.Until

	switch {
	case errors.Is(err, deadletters.ErrFoundMore):
		path := c.list.except
		return fmt.Errorf("%w. %s%s", err, withSameInput(path, "Settle those first"), c.doneCommand(until, round, path))
	case errors.Is(err, deadletters.ErrOutdated):
		return fmt.Errorf("%w. Ask again: %s", err, c.listCommand(until, round))
	default:
		return err
	}
}

// withSameInput introduces a command that reads the same file.
func withSameInput(path, purpose string) string {
	if path == "-" {
		return purpose + ", with the same input: "
	}
	return purpose + ": "
}

// printEmptyResult shows the result on which a guided retry rests.
func (c *deadLetterCall) printEmptyResult() {
	outline := c.selector.List.Outline
	if len(outline) == 0 {
		c.printNote("The result is empty.")
	} else {
		c.printNote("The result has only:")
	}

	for _, line := range outline {
		c.printNote("  " + republish.Shorten(line))
	}
	c.printNote(failure.BeforeRetryingTheRest)
}

// listedOptions returns the options that select the listed unknown outcomes at any later time.
func (c *deadLetterCall) listedOptions(until time.Time) []string {
	return append(c.unknownOutcomesWithout("until"), "--until", output.FormatMoment(until))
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
