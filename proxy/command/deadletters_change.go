package command

import (
	"bufio"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/deadletters"
	"rabbitonce/proxy/deadletters/letter"
	"rabbitonce/proxy/output"
	"rabbitonce/proxy/output/remedy"
	"rabbitonce/proxy/status"
)

// guardFunc narrows a selection to the dead letters for which an action is safe.
type guardFunc func(*deadletters.Queue, context.Context, letter.Selector) (letter.Selector, error)

// bulkAction is an action that changes all selected dead letters.
type bulkAction struct {
	resultLabel string // such as "retried"
	question    string // a format for the count and the queue; "" if the action needs no confirmation
	warning     string // printed before the question
	marksDone   bool
	deletes     bool
	guard       guardFunc  // may be nil
	selects     selectFunc // may be nil
	removes     bool       // it sends nothing
	run         func(context.Context, *deadLetterCall, deadletters.Selection) (deadletters.Result, error)

	// review, if not nil, prints what the operator should know about the selection, also with --yes.
	review func(context.Context, *deadLetterCall, deadletters.Selection) error

	all bool // the option --all
	yes bool // the option --yes
}

// declare declares the options that all bulk actions have, and returns the action that runs b.
func (b *bulkAction) declare(flags *flag.FlagSet) action {
	flags.BoolVar(&b.all, "all", false, "select all dead letters")
	flags.BoolVar(&b.yes, "yes", false, "do not ask")

	call := new(deadLetterCall)
	call.declareRound(flags)
	return call.withSelector(flags, b.selectAndRun)
}

// selectAndRun applies the action to the selected dead letters, and prints the result even after an error.
func (b *bulkAction) selectAndRun(ctx context.Context, c *deadLetterCall) error {
	c.selects = b.selects
	if b.deletes {
		c.queue = c.queue.ForDeletion()
	}
	if b.guard != nil {
		guarded, err := b.guard(c.queue, ctx, c.selector)
		if err != nil {
			return err
		}
		c.selector = guarded
	}

	selected, err := b.selectAndConfirm(ctx, c)
	if err != nil {
		return err
	}

	ctx, stop := c.untilSignal(ctx)
	defer stop()

	result, err := b.run(ctx, c, selected)
	result.LeftOut = c.scan.LeftOut
	result.List = c.scan.List

	// The command also fails if the selection may have missed dead letters that the operator meant.
	if err == nil {
		err = c.incompleteErr
	}
	missing := missingFrom(selected, c.selector)
	if len(missing) > 0 && c.incompleteErr == nil {
		result.NotFound += len(missing)
		label := "not found: "
		if len(result.LeftOut) > 0 {
			label = "not found, or left out: "
		}
		err = errors.Join(err, output.NotFoundError{Text: label + strings.Join(missing, ", ")})
	}
	if err == nil && selected.Count == 0 && !b.all && len(result.LeftOut) > 0 {
		err = output.RefusedError{Text: "all selected dead letters were left out"}
	}

	printErr := c.printResult(result, b.resultText(result))
	c.printWhatToInspect(result)
	c.printMissing(selected, result)
	return errors.Join(err, printErr)
}

// printMissing leads to the outcome of each dead letter that has left the queue since it was selected.
func (c *deadLetterCall) printMissing(selected deadletters.Selection, result deadletters.Result) {
	missing := letter.Names{}
	for _, name := range result.Missing {
		missing[name] = true
	}

	for _, dead := range selected.Members {
		if missing[dead.Name] && dead.ID != "" {
			c.printNote("To see what became of " + dead.Name.String() + ": " + c.inspectCommandFor(dead.ID))
		}
	}
}

// missingFrom returns the IDs and names that selector asks for, but that no selected dead letter has. A list is meant
// to select only some of them.
func missingFrom(selected deadletters.Selection, selector letter.Selector) (missing []string) {
	if selector.List != nil {
		return nil
	}

	for _, id := range selected.MissingIDs {
		missing = append(missing, output.DisplayID(id))
	}
	for name := range selector.Names {
		if !selected.Names[name] {
			missing = append(missing, name.String())
		}
	}

	slices.Sort(missing)
	return missing
}

// selectAndConfirm returns the selected dead letters, after asking the operator if the action needs that.
func (b *bulkAction) selectAndConfirm(ctx context.Context, c *deadLetterCall) (deadletters.Selection, error) {
	hasSelection := !c.selector.IsZero()
	if hasSelection == b.all { // both or neither
		return deadletters.Selection{}, output.Usagef(
			"either select dead letters, with a NAME or an option such as --group, or give --all")
	}

	if b.removes && c.selector.Except {
		return deadletters.Selection{}, output.Usagef("--except selects the rest for a retry: name what you remove with --ids")
	}

	isStep := c.selector.Except || b.removes && c.selector.List != nil
	if c.selector.Round != nil && !isStep {
		return deadletters.Selection{}, output.Usagef("--expect belongs to done or discard with --ids, or to retry with --except")
	}

	selected, err := c.readSelection(ctx)
	if errors.As(err, new(deadletters.SeveralEventsError)) {
		return selected, fmt.Errorf("nothing was changed: %w, with --type and --routing-key", err)
	}
	err = c.addStepAfterRefusal(err)

	// An ID with a reason stands for one event, whose work the operator has looked for. Only conflicts come in numbers.
	meansOneEvent := len(c.selector.Reasons) > 0 && !slices.Contains(c.selector.Reasons, dedup.ReasonConflict.String())
	if err == nil && b.removes && meansOneEvent {
		err = selected.CheckOneEventPerID(output.OnCommandLine)
	}

	if err == nil && b.review != nil && selected.Count > 0 {
		err = b.review(ctx, c, selected)
	}

	mustAsk := b.question != "" && !b.yes && selected.Count > 0
	if err != nil || !mustAsk {
		return selected, err
	}

	if b.marksDone {
		for _, dead := range selected.Members {
			c.printNote(dead.String())
		}
	}

	c.printWarning(b.warning)
	return selected, c.confirm(ctx, fmt.Sprintf(b.question, selected.Count, c.queue.Name()))
}

// resultText formats the result of the action for a terminal.
func (b *bulkAction) resultText(result deadletters.Result) string {
	text := fmt.Sprintf("%s: %d\n", b.resultLabel, result.Changed)
	if result.Refused > 0 {
		text += fmt.Sprintf("refused: %d\n", result.Refused)
	}
	if len(result.LeftOut) > 0 {
		text += fmt.Sprintf("left out: %d\n", result.CountLeftOut())
	}

	for _, note := range result.Notes {
		text += note + "\n"
	}

	return text
}

// confirmFrom asks a question, and returns an error unless the next line of keyboard says yes.
func (c *invocation) confirmFrom(ctx context.Context, keyboard io.Reader, question string) error {
	ctx, stop := c.untilSignal(ctx)
	defer stop()

	_, _ = fmt.Fprint(c.stderr, question, " [y/N] ")
	line, err := readLine(ctx, keyboard)
	reply := strings.ToLower(strings.TrimSpace(line))

	switch {
	case ctx.Err() != nil:
		c.printNote("") // ends the line of the question
		return errors.New("interrupted: nothing was changed")
	case reply == "y" || reply == "yes":
		return nil
	case reply == "" && err != nil: // standard input has ended, as in a script
		c.printNote("") // ends the line of the question
		return errors.New("nothing was changed, because there was no answer: add --yes")
	default:
		return errors.New("nothing was changed")
	}
}

// readLine reads a line from standard input, or returns when ctx ends. The read itself cannot be cancelled, and then
// ends with the process.
func readLine(ctx context.Context, stdin io.Reader) (string, error) {
	var line string
	readErr := make(chan error, 1)
	go func() {
		var err error
		line, err = bufio.NewReader(stdin).ReadString('\n')
		readErr <- err
	}()

	select {
	case err := <-readErr:
		return line, err
	case <-ctx.Done():
		return "", ctx.Err()
	}
}

func retryAction() Command {
	return Command{
		Name:      "retry",
		Arguments: "QUEUE [NAME]",
		Short:     "put dead letters back into their queue",
		Long: "Works as redrive does, but needs a selection and sends only one of equal copies.\n\n" + leftOutHelp + "\n\n" +
			"A list in --ids or --except asks for unknown outcomes and old dead letters, and needs no store. --except leaves out, and names,\n" +
			"each dead letter whose value is in the list or shared with another event, or that has none. It asks first. With --expect,\n" +
			"it sends nothing unless the list is a result without rows.",
		setup: setupRetryAction,
	}
}

func setupRetryAction(flags *flag.FlagSet) action {
	rate := declareRate(flags)

	retry := bulkAction{
		resultLabel: "retried",
		guard:       (*deadletters.Queue).ForRetry,
		run: func(ctx context.Context, c *deadLetterCall, selected deadletters.Selection) (deadletters.Result, error) {
			c.printReturnWarning(ctx)
			if !c.selector.Except { // otherwise the operator has checked
				c.printWarning(selected.RetryWarning())
			}

			send := c.queue.Retry
			if c.selector.Round != nil {
				send = c.queue.RetryMissing
			}

			began := time.Now()
			result, err := send(ctx, selected.Names, rate(c.queue.DefaultRate()), c.printProgress)
			if result.Changed > 0 {
				result.Notes = append(result.Notes, "Any that fail again return as dead letters. To check: "+c.commandFor("groups"))
				result.Notes = append(result.Notes, c.noteHold(ctx)...)
			}
			return result, c.queue.AdviseRerun(c.selector, began, result, err)
		},
	}
	retry.review = retry.reviewRest
	return retry.declare(flags)
}

// noteHold says if the replica at ADMIN_ADDR holds the retried messages back, as its brake does.
func (c *deadLetterCall) noteHold(ctx context.Context) []string {
	state, err := c.askReplica(ctx, c.queue.Name(), glanceTimeout)
	i := slices.IndexFunc(state.Notices, status.Notice.HoldsMessages)
	if err != nil || i < 0 {
		return nil
	}

	details := c.pasteable(remedy.Command("inspect", []string{c.queue.Name()}))
	return []string{"They may wait in the queue. " + output.Sentence(state.Notices[i].What) + " For the remedy: " + details}
}

// reviewRest shows what a retry with --except rests on, and asks.
func (b *bulkAction) reviewRest(ctx context.Context, c *deadLetterCall, selected deadletters.Selection) error {
	if !c.selector.Except {
		return nil
	}

	if c.selector.Round != nil {
		c.printEmptyResult()
	} else {
		list := c.scan.List
		c.printNote(fmt.Sprintf("The list has %s. Of the dead letters' values, found: %d, missing: %d",
			output.Plural(list.Values, "value"), len(list.Found), list.Rest))
		c.printWarning("if the list is cut off, or an export has changed its values, the retry repeats work")
		if len(list.Found) == 0 {
			c.printWarning("none is found: unless done has just removed those, the export may have failed, or have the wrong column")
		}
	}

	if b.yes {
		return nil
	}
	return c.confirm(ctx, fmt.Sprintf("Retry %d dead letter(s) of %s?", selected.Count, c.queue.Name()))
}

func doneAction() Command {
	return Command{
		Name:      "done",
		Arguments: "QUEUE [NAME]",
		Short:     "record that the service did the work, after an unknown outcome",
		Long: "Records the success in the store, so that later duplicates are skipped, " +
			"and then removes the dead letter.\nLists the dead letters and asks first. Writes a backup, and prints how to undo it.\n\n" +
			"To compare many with your database, begin with list --by PLACE --sql.\n" +
			"With --by, it refuses several types or routing keys at once, and leaves out different events that have one value.",
		setup: setupDoneAction,
	}
}

func setupDoneAction(flags *flag.FlagSet) action {
	force := flags.Bool("force", false, "also if the record of the unknown outcome was forgotten")
	backup := declareBackup(flags, "done")

	markDone := bulkAction{
		resultLabel: "marked as done",
		removes:     true,
		marksDone:   true,
		selects:     (*deadletters.Queue).SelectDone,
		question:    "Has the service done the work of %d dead letter(s) of %s?",
		run: func(ctx context.Context, c *deadLetterCall, selected deadletters.Selection) (deadletters.Result, error) {
			mark := c.queue.MarkDone
			if *force {
				mark = c.queue.ForceDone
			}

			result, path, err := backup.run(c, selected, func(file deadletters.Backup) (deadletters.Result, error) {
				return mark(ctx, selected.Names, file, c.printProgress)
			})

			result.Notes = append(result.Notes, c.howToUndo(result, path)...)
			if err == nil || result.Refused > 0 {
				result.Notes = append(result.Notes, c.stepAfterDone(selected, result)...)
			}
			return result, err
		},
	}
	return markDone.declare(flags)
}

// howToUndo returns the note that says how to undo done or discard, if there is one. path is the backup, or "".
func (c *deadLetterCall) howToUndo(result deadletters.Result, path string) []string {
	options := result.UndoOptions()

	switch {
	case path != "" && (result.Changed > 0 || options != nil):
		return []string{"To undo: " + c.commandFor("import", append([]string{path}, options...)...)}
	case options != nil:
		undo := c.commandFor("import", append([]string{"-"}, options...)...)
		return []string{"To undo, with an export from before: " + undo + " <" + exportFile(c.selector.Until, c.selector.Round)}
	default:
		return nil
	}
}

func discardAction() Command {
	return Command{
		Name:      "discard",
		Arguments: "QUEUE [NAME]",
		Short:     "delete dead letters, after writing a backup",
		Long:      "Says how many are selected, and asks. The backup is an export, which import restores. The records stay.",
		setup:     setupDiscardAction,
	}
}

func setupDiscardAction(flags *flag.FlagSet) action {
	backup := declareBackup(flags, "discarded")

	discard := bulkAction{
		resultLabel: "discarded",
		deletes:     true,
		selects:     (*deadletters.Queue).SelectDiscard,
		removes:     true,
		warning:     "their work is discarded: these messages will not be processed",
		question:    "Discard %d dead letter(s) of %s?",
		run: func(ctx context.Context, c *deadLetterCall, selected deadletters.Selection) (deadletters.Result, error) {
			result, path, err := backup.run(c, selected, func(file deadletters.Backup) (deadletters.Result, error) {
				return c.queue.Discard(ctx, selected.Names, file, c.printProgress)
			})

			result.Notes = append(result.Notes, c.howToUndo(result, path)...)
			standsForDone := !c.queue.CanRecordSuccess() && slices.Contains(c.selector.Reasons, dedup.ReasonUnknownOutcome.String())
			if err == nil && standsForDone {
				result.Notes = append(result.Notes, c.stepAfterDone(selected, result)...)
			}
			return result, err
		},
	}
	return discard.declare(flags)
}
