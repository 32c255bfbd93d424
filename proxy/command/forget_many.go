package command

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/dedup/id"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/output"
	"rabbitonce/proxy/output/remedy"
	"rabbitonce/proxy/records/inspect"
	"rabbitonce/proxy/records/replay"
)

// forgetMany is the command forget without an ID.
type forgetMany struct {
	since  string
	until  string
	list   string // --ids
	column string
	source string
	dryRun bool
	yes    bool
}

func (f *forgetMany) declare(flags *flag.FlagSet) {
	flags.Func("since", "select the successes from this `time` on: 2026-03-01T09:00:00Z, 2026-03-01 (UTC), or an age such as 1h",
		setOnce(&f.since))
	flags.Func("until", "select the successes before this `time` (default: the command's start)", setOnce(&f.until))
	flags.Func("ids", "select the IDs in this `FILE`, one a line or as CSV; - for standard input", setOnce(&f.list))
	flags.Func("column", "take the IDs from the column with this `heading` or number", setOnce(&f.column))
	flags.BoolVar(&f.dryRun, "dry-run", false, "only count the selected successes")
	flags.BoolVar(&f.yes, "yes", false, "do not ask")
}

// setOnce refuses an empty value and a second one. Ignoring either would select records that the operator has excluded.
func setOnce(option *string) func(string) error {
	return func(value string) error {
		if value == "" {
			return errors.New("it is empty")
		}
		if *option != "" && *option != value {
			return errors.New("it is given more than once, but takes only one value")
		}

		*option = value
		return nil
	}
}

func (f *forgetMany) hasSelection() bool { return f.since != "" || f.until != "" || f.list != "" }

// checkOptions refuses options that do not fit together.
func (f *forgetMany) checkOptions(permitted inspect.ForgetOptions) error {
	switch {
	case !f.hasSelection():
		return output.Usagef("give an ID, or select successes with --done and --since, --until or --ids")
	case permitted.Force:
		return output.Usagef("--force needs an ID: a selection covers only successes")
	case !permitted.Done:
		return output.Usagef("a selection covers successes, whose duplicates are then processed a second time. To allow that, add --done")
	case f.list == "" && (f.column != "" || f.source != ""):
		return output.Usagef("--column and --source describe a list: add --ids FILE")
	case f.source == "":
		return nil
	}

	if err := id.CheckSource(f.source); err != nil {
		return output.Usagef("--source: %v", err)
	}
	return nil
}

// checkStore refuses a kind of store that cannot serve the selection.
func (f *forgetMany) checkStore(kind string) error {
	switch {
	case kind == dedup.StoreMemory:
		return output.Usagef("with DEDUP_STORE=memory, forget takes one ID at a time. A restart of the process forgets all records")
	case kind == dedup.StoreSQL && f.list == "":
		return output.Usagef("the rows of DEDUP_STORE=sql name no queue, so a time range needs a list of IDs: " +
			"add --ids FILE with those that you will publish again")
	default:
		return nil
	}
}

// run opens the store and the list, and acts on the selection.
func (f *forgetMany) run(ctx context.Context, c *invocation, permitted inspect.ForgetOptions) error {
	if err := f.checkOptions(permitted); err != nil {
		return err
	}

	cfg, queue, err := c.loadQueue()
	if err != nil {
		return err
	}
	if err := f.checkStore(cfg.Dedup.Store); err != nil {
		return err
	}

	store, err := config.OpenStore(cfg)
	if err != nil {
		return err
	}
	defer func() { _ = store.Close() }()

	selection := replay.Selection{Store: store, Queue: queue.Dedup, Source: f.source}
	selection.Range, err = f.readRange(ctx, store) // before the list, which a pipe may take long to supply
	if err != nil {
		return err
	}

	if f.list != "" {
		input, err := c.openInput(f.list)
		if err != nil {
			return err
		}
		defer func() { _ = input.Close() }()

		selection.IDs, err = readIDList(input, f.column)
		if err != nil {
			return err
		}
	}

	f.announce(c, selection)
	if err := f.confirm(ctx, c, selection); err != nil {
		return err
	}
	return f.apply(ctx, c, selection)
}

// readRange resolves the times by the store's clock, which has dated the records.
func (f *forgetMany) readRange(ctx context.Context, store *dedup.Store) (replay.Range, error) {
	ctx, cancel := context.WithTimeout(ctx, dedup.CallTimeout)
	defer cancel()

	now, err := store.Now(ctx)
	if err != nil {
		return replay.Range{}, err
	}
	return replay.ParseRange(f.since, f.until, now)
}

// announce prints the command that selects the same records later, and how the list was understood.
func (f *forgetMany) announce(c *invocation, selection replay.Selection) {
	purpose := "To resume after an interruption"
	if f.dryRun {
		purpose = "To forget what this dry run counts"
	}
	if f.list == "-" {
		purpose += ", with the same input"
	}
	c.printNote(purpose + ": " + f.commandLine(c, selection.Range))

	list := selection.IDs
	if list == nil {
		return
	}

	c.printNote(fmt.Sprintf("The list has %s, from line %d on.", output.Plural(list.Count, "ID"), list.FirstLine))
	if warning := list.Warning(); warning != "" {
		c.printNote("warning: " + warning)
	}
	if list.WithoutID > 0 {
		c.printNote("left out: " + output.Plural(list.WithoutID, "row") + " without an ID")
	}
}

func (f *forgetMany) commandLine(c *invocation, times replay.Range) string {
	options := append([]string{"--done"}, times.Options()...)
	if f.list != "" {
		options = append(options, "--ids", f.list)
	}
	if f.column != "" {
		options = append(options, "--column", f.column)
	}
	if f.source != "" {
		options = append(options, "--source", f.source)
	}

	return c.pasteable(remedy.Command("forget", c.args, options...))
}

// confirm counts the selection and asks, if the operator is at a terminal.
func (f *forgetMany) confirm(ctx context.Context, c *invocation, selection replay.Selection) error {
	if f.yes || f.dryRun || !c.host.HasTerminal() {
		return nil
	}

	counted, err := selection.Count(ctx, forgetProgressPrinter(c))
	if err != nil {
		return fmt.Errorf("nothing was changed: %w", err)
	}
	if counted.Selected == 0 {
		return errors.Join(checkForgotten(counted), c.printResult(counted, counted.Text()))
	}

	c.printNote("warning: if these messages arrive again, they are processed a SECOND TIME")
	question := fmt.Sprintf("Forget %s of %s that succeeded %v?", output.Plural(counted.Selected, "message"), c.args[0], selection.Range)
	return c.confirmOnTerminal(ctx, question)
}

// apply counts or deletes the selection, and prints the result even after an error.
func (f *forgetMany) apply(ctx context.Context, c *invocation, selection replay.Selection) error {
	ctx, stop := c.untilSignal(ctx)
	defer stop()

	if f.dryRun {
		counted, err := selection.Count(ctx, forgetProgressPrinter(c))
		if err != nil {
			return err
		}
		return c.printResult(counted, counted.Text())
	}

	result, err := selection.Forget(ctx, forgetProgressPrinter(c))
	if err != nil {
		err = fmt.Errorf("stopped before the end: %w\nTo resume: %s", err, f.commandLine(c, selection.Range))
	} else {
		err = checkForgotten(result)
	}

	printErr := c.printResult(result, result.Text())
	return errors.Join(err, printErr)
}

// checkForgotten fails if a replay would probably still be skipped.
func checkForgotten(result replay.Result) error {
	switch {
	case result.Ambiguous.Count > 0:
		return output.RefusedError{Text: "some IDs have a record for several places of DEDUP_ID_FROM: select one with --source"}
	case result.Selected == 0:
		return output.NotFoundError{Text: "no success is selected. Unless an earlier run has forgotten them, " +
			"check the times, which are UTC without a zone, the IDs, and DEDUP_PREFIX"}
	default:
		return nil
	}
}

// forgetProgressPrinter returns a function that prints how far a pass has come, at most every few seconds.
func forgetProgressPrinter(c *invocation) func(replay.Result) {
	const interval = 2 * time.Second
	quietSince := time.Now()

	return func(result replay.Result) {
		if time.Since(quietSince) < interval {
			return
		}

		quietSince = time.Now()
		c.reportProgress(fmt.Sprintf("%s: %s read, %s selected, %s forgotten",
			c.args[0], output.Number(result.Read), output.Number(result.Selected), output.Number(result.Deleted)))
	}
}
