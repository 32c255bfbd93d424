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

// mending is an action on the selected dead letters.
type mending struct {
	past     string // as in "retried: 3"
	question string // for the number and the queue; "" if the action does not ask
	run      func(context.Context, *letterCall, deadletters.Names) (deadletters.Result, error)

	all, yes bool
}

func (m *mending) declare(flags *flag.FlagSet) action {
	flags.BoolVar(&m.all, "all", false, "select all dead letters")
	if m.question != "" {
		flags.BoolVar(&m.yes, "yes", false, "do not ask")
	}
	return withSelector(flags, m.selectAndRun)
}

func (m *mending) selectAndRun(ctx context.Context, c *letterCall) error {
	if c.selector.IsZero() != m.all {
		return answer.Usagef("either select dead letters, with a NAME or an option such as --group, or give --all")
	}
	names, err := c.selectNames(ctx)
	if err == nil && m.question != "" && !m.yes && len(names) > 0 {
		err = c.confirm(fmt.Sprintf(m.question, len(names), c.queue.Name()))
	}
	if err != nil {
		return err
	}
	ctx, stop := untilSignal(ctx)
	defer stop()
	result, err := m.run(ctx, c, names)
	if err == nil {
		err = c.incomplete
	}
	if missing := len(c.selector.Names) - len(names); missing > 0 && err == nil {
		result.NotFound, err = missing, answer.NotFoundError{Text: fmt.Sprintf("%d of the names were not found", missing)}
	}
	text := fmt.Sprintf("%s: %d\n", m.past, result.Changed)
	if result.Refused > 0 {
		text += fmt.Sprintf("refused: %d\n", result.Refused)
	}
	for _, note := range result.Notes {
		text += note + "\n"
	}
	return errors.Join(err, c.printResult(result, text))
}

// confirm returns nil if the operator answers yes.
func (c *letterCall) confirm(question string) error {
	_, _ = fmt.Fprint(c.stderr, question, " [y/N] ")
	line, err := bufio.NewReader(os.Stdin).ReadString('\n')
	switch line = strings.ToLower(strings.TrimSpace(line)); {
	case line == "y" || line == "yes":
		return nil
	case line == "" && err != nil:
		c.note("")
		return errors.New("nothing was changed, because there was no answer: add --yes")
	}
	return errors.New("nothing was changed")
}

func retryAction() Command {
	return Command{
		Name: "retry", Arguments: "QUEUE [NAME]", Short: "put dead letters back into their queue",
		Long: "Works as redrive does, but needs a selection and sends only one of equal copies.\n" +
			"The service may already have processed messages with the reason unknown-outcome: check that first.",
		setup: func(flags *flag.FlagSet) action {
			rate := flags.Float64("rate", deadletters.DefaultRate, rateUsage)
			m := mending{past: "retried", run: func(ctx context.Context, c *letterCall, names deadletters.Names) (deadletters.Result, error) {
				c.warnOfReturn(ctx)
				return c.queue.Retry(ctx, names, *rate, c.watch)
			}}
			return m.declare(flags)
		},
	}
}

func doneAction() Command {
	return Command{
		Name: "done", Arguments: "QUEUE [NAME]", Short: "record that the service did the work, after an unknown outcome",
		Long: "Records the success in the store, so that later duplicates are skipped, and then removes the dead letter. Asks first.",
		setup: func(flags *flag.FlagSet) action {
			m := mending{past: "marked as done", question: "Has the service done the work of %d dead letter(s) of %s?"}
			m.run = func(ctx context.Context, c *letterCall, names deadletters.Names) (deadletters.Result, error) {
				return c.queue.MarkDone(ctx, names, c.watch)
			}
			return m.declare(flags)
		},
	}
}

func discardAction() Command {
	return Command{
		Name: "discard", Arguments: "QUEUE [NAME]", Short: "delete dead letters, after writing a backup",
		Long: "Says how many are selected, and asks. The backup is an export, which import restores. The records stay.",
		setup: func(flags *flag.FlagSet) action {
			path := flags.String("backup", "", "write the backup to this new `FILE` (default QUEUE-discarded-TIME.jsonl)")
			without := flags.Bool("no-backup", false, "write no backup")
			m := mending{past: "discarded", question: "Discard %d dead letter(s) of %s?"}
			m.run = func(ctx context.Context, c *letterCall, names deadletters.Names) (deadletters.Result, error) {
				switch {
				case *without && *path != "":
					return deadletters.Result{}, answer.Usagef("give either --backup or --no-backup")
				case *without || len(names) == 0:
					return c.queue.Discard(ctx, names, nil, c.watch)
				case *path == "":
					*path = fmt.Sprintf("%s-discarded-%s.jsonl", url.QueryEscape(c.queue.Name()), time.Now().UTC().Format("20060102T150405.000Z"))
				}
				return discardWithBackup(ctx, c, names, *path)
			}
			return m.declare(flags)
		},
	}
}

func discardWithBackup(ctx context.Context, c *letterCall, names deadletters.Names, path string) (deadletters.Result, error) {
	backup, err := createNewFile(path)
	if err != nil {
		return deadletters.Result{}, fmt.Errorf("nothing was discarded: %w. Choose another place with --backup FILE, or give --no-backup", err)
	}
	result, err := c.queue.Discard(ctx, names, backup, c.watch)
	if result.Changed > 0 {
		result.Notes = append(result.Notes, "To undo: "+c.suggest("import", path))
	}
	return result, errors.Join(err, backup.Close())
}
