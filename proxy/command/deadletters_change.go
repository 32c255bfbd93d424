package command

import (
	"bufio"
	"context"
	"errors"
	"flag"
	"fmt"
	"net/url"
	"os"
	"strings"
	"time"

	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/internal/deadletters"
)

// bulkAction is an action that changes all selected dead letters.
type bulkAction struct {
	resultLabel string // such as "retried"
	question    string // a format for the count and the queue; "" if the action needs no confirmation
	run         func(context.Context, *deadLetterCall, deadletters.Names) (deadletters.Result, error)

	all bool // the option --all
	yes bool // the option --yes
}

// declare declares the options that all bulk actions have, and returns the action that runs b.
func (b *bulkAction) declare(flags *flag.FlagSet) action {
	flags.BoolVar(&b.all, "all", false, "select all dead letters")
	if b.question != "" {
		flags.BoolVar(&b.yes, "yes", false, "do not ask")
	}

	return withSelector(flags, b.selectAndRun)
}

// selectAndRun applies the action to the selected dead letters, and prints the result even after an error.
func (b *bulkAction) selectAndRun(ctx context.Context, c *deadLetterCall) error {
	names, err := b.selectAndConfirm(ctx, c)
	if err != nil {
		return err
	}

	ctx, stop := untilSignal(ctx)
	defer stop()

	result, err := b.run(ctx, c, names)

	// The command also fails if the selection may have missed dead letters that the operator meant.
	if err == nil {
		err = c.incompleteErr
	}
	missing := len(c.selector.Names) - len(names) // 0 or less if the operator gave no names
	if err == nil && missing > 0 {
		result.NotFound = missing
		err = answer.NotFoundError{Text: fmt.Sprintf("%d of the names were not found", missing)}
	}

	printErr := c.printResult(result, b.resultText(result))
	return errors.Join(err, printErr)
}

// selectAndConfirm returns the names of the selected dead letters, after asking the operator if the action needs that.
func (b *bulkAction) selectAndConfirm(ctx context.Context, c *deadLetterCall) (deadletters.Names, error) {
	hasSelection := !c.selector.IsZero()
	if hasSelection == b.all { // both or neither
		return nil, answer.Usagef("either select dead letters, with a NAME or an option such as --group, or give --all")
	}

	names, err := c.selectNames(ctx)
	if err != nil {
		return nil, err
	}

	mustAsk := b.question != "" && !b.yes && len(names) > 0
	if mustAsk {
		question := fmt.Sprintf(b.question, len(names), c.queue.Name())
		if err := c.confirm(question); err != nil {
			return nil, err
		}
	}

	return names, nil
}

// resultText formats the result of the action for a terminal.
func (b *bulkAction) resultText(result deadletters.Result) string {
	text := fmt.Sprintf("%s: %d\n", b.resultLabel, result.Changed)
	if result.Refused > 0 {
		text += fmt.Sprintf("refused: %d\n", result.Refused)
	}

	for _, note := range result.Notes {
		text += note + "\n"
	}

	return text
}

// confirm asks a question on the terminal, and returns an error unless the operator answers yes.
func (c *deadLetterCall) confirm(question string) error {
	_, _ = fmt.Fprint(c.stderr, question, " [y/N] ")
	line, err := bufio.NewReader(os.Stdin).ReadString('\n')
	reply := strings.ToLower(strings.TrimSpace(line))

	switch {
	case reply == "y" || reply == "yes":
		return nil
	case reply == "" && err != nil: // standard input has ended, as in a script
		c.printNote("") // ends the line of the question
		return errors.New("nothing was changed, because there was no answer: add --yes")
	default:
		return errors.New("nothing was changed")
	}
}

func retryAction() Command {
	return Command{
		Name:      "retry",
		Arguments: "QUEUE [NAME]",
		Short:     "put dead letters back into their queue",
		Long: "Works as redrive does, but needs a selection and sends only one of equal copies.\n" +
			"The service may already have processed messages with the reason unknown-outcome: check that first.",
		setup: setupRetryAction,
	}
}

func setupRetryAction(flags *flag.FlagSet) action {
	rate := flags.Float64("rate", deadletters.DefaultRate, rateUsage)

	retry := bulkAction{
		resultLabel: "retried",
		run: func(ctx context.Context, c *deadLetterCall, names deadletters.Names) (deadletters.Result, error) {
			c.printReturnWarning(ctx)
			return c.queue.Retry(ctx, names, *rate, c.printProgress)
		},
	}
	return retry.declare(flags)
}

func doneAction() Command {
	return Command{
		Name:      "done",
		Arguments: "QUEUE [NAME]",
		Short:     "record that the service did the work, after an unknown outcome",
		Long: "Records the success in the store, so that later duplicates are skipped, " +
			"and then removes the dead letter. Asks first.",
		setup: setupDoneAction,
	}
}

func setupDoneAction(flags *flag.FlagSet) action {
	markDone := bulkAction{
		resultLabel: "marked as done",
		question:    "Has the service done the work of %d dead letter(s) of %s?",
		run: func(ctx context.Context, c *deadLetterCall, names deadletters.Names) (deadletters.Result, error) {
			return c.queue.MarkDone(ctx, names, c.printProgress)
		},
	}
	return markDone.declare(flags)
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
	backupPath := flags.String("backup", "", "write the backup to this new `FILE` (default QUEUE-discarded-TIME.jsonl)")
	noBackup := flags.Bool("no-backup", false, "write no backup")

	discard := bulkAction{
		resultLabel: "discarded",
		question:    "Discard %d dead letter(s) of %s?",
		run: func(ctx context.Context, c *deadLetterCall, names deadletters.Names) (deadletters.Result, error) {
			if *noBackup && *backupPath != "" {
				return deadletters.Result{}, answer.Usagef("give either --backup or --no-backup")
			}
			if *noBackup || len(names) == 0 {
				return c.queue.Discard(ctx, names, nil /* no backup */, c.printProgress)
			}

			return discardWithBackup(ctx, c, names, *backupPath)
		},
	}
	return discard.declare(flags)
}

// discardWithBackup exports dead letters to a new file and then deletes them. If path is "", it chooses a file name.
func discardWithBackup(
	ctx context.Context, c *deadLetterCall, names deadletters.Names, path string,
) (deadletters.Result, error) {
	if path == "" {
		timestamp := time.Now().UTC().Format("20060102T150405.000Z")
		path = fmt.Sprintf("%s-discarded-%s.jsonl", url.QueryEscape(c.queue.Name()), timestamp)
	}

	backup, err := createNewFile(path)
	if err != nil {
		return deadletters.Result{}, fmt.Errorf(
			"nothing was discarded: %w. Choose another place with --backup FILE, or give --no-backup", err)
	}

	result, err := c.queue.Discard(ctx, names, backup, c.printProgress)
	if result.Changed > 0 {
		result.Notes = append(result.Notes, "To undo: "+c.commandFor("import", path))
	}

	closeErr := backup.Close()
	return result, errors.Join(err, closeErr)
}
