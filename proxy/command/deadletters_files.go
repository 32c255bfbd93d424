package command

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"

	"rabbitonce/dedup"
	"rabbitonce/proxy/deadletters"
	"rabbitonce/proxy/output"
)

func exportAction() Command {
	return Command{
		Name:      "export",
		Arguments: "QUEUE",
		Short:     "write dead letters as JSON Lines",
		Long:      "Each line has every byte, property and header type of one dead letter. Changes nothing.",
		setup:     setupExportAction,
	}
}

func setupExportAction(flags *flag.FlagSet) action {
	path := flags.String("output", "", "write to this new `FILE` instead of standard output")
	export := withSelector(flags, func(ctx context.Context, c *deadLetterCall) error {
		return runExport(ctx, c, *path)
	})

	return func(ctx context.Context, c *invocation) error {
		if *path == "" {
			c.written = true // standard output is the export, so --json must not add an error to it
		}
		return export(ctx, c)
	}
}

// runExport exports the selected dead letters to a new file, or to standard output if path is "".
func runExport(ctx context.Context, c *deadLetterCall, path string) error {
	if path == "" {
		var stdout io.Writer = c // writing to the call prints to standard output
		count, err := writeExport(ctx, c, stdout)
		c.printNote(fmt.Sprintf("exported: %d", count))
		return err
	}

	file, err := deadletters.CreateFile(path)
	if err != nil {
		return err
	}

	count, exportErr := writeExport(ctx, c, file)
	closeErr := file.Close()
	if exportErr != nil {
		removeIfEmpty(path)
	}

	printErr := c.printResult(map[string]int{"exported": count}, fmt.Sprintf("exported: %d\n", count))
	return errors.Join(exportErr, closeErr, printErr)
}

// writeExport writes the selected dead letters, and returns their number. Equal copies count once.
func writeExport(ctx context.Context, c *deadLetterCall, to io.Writer) (int, error) {
	ctx, stop := c.untilSignal(ctx)
	defer stop()

	exported, scan, err := c.queue.Export(ctx, c.selector, to, c.printProgress)
	incompleteErr := c.reportSkipped(scan)
	return exported.Count, errors.Join(err, incompleteErr)
}

func importAction() Command {
	return Command{
		Name:      "import",
		Arguments: "QUEUE FILE",
		Short:     "add the dead letters of an export or a backup",
		Long: "They go to the dead-letter queue, not to the service. Those that are there already are skipped. " +
			"FILE - is standard input.\n" +
			"Leaves out those that are marked as done. It then fails, and prints how to undo that.",
		setup: setupImportAction,
	}
}

func setupImportAction(flags *flag.FlagSet) action {
	var undo deadletters.Period
	flags.Func("undo-done", "first forget the successes that done has recorded for them in this `period`, as it has printed",
		func(text string) (err error) {
			undo, err = deadletters.ParsePeriod(text)
			return err
		})

	return withQueue(flags, new(deadLetterCall), func(ctx context.Context, c *deadLetterCall) error {
		return runImport(ctx, c, undo)
	})
}

// runImport imports the file that the second argument names, and prints the counts even after an error.
func runImport(ctx context.Context, c *deadLetterCall, undo deadletters.Period) error {
	input, err := c.openInput(c.args[1])
	if err != nil {
		return err
	}
	defer func() { _ = input.Close() }()

	ctx, stop := c.untilSignal(ctx)
	defer stop()

	var result deadletters.Imported
	var text string
	if undo.IsZero() {
		result, err = c.queue.Import(ctx, input, c.printProgress)
	} else {
		result, err = undoDone(ctx, c, input, undo)
		text = forgottenText(result.Forgotten)
	}

	text += fmt.Sprintf("imported: %d\nalready there: %d\n", result.Imported, result.Present)
	if err == nil && !undo.IsZero() {
		text += "To decide about them again: " + c.commandFor("list", "--reason", dedup.ReasonUnknownOutcome.String()) + "\n"
	}
	printErr := c.printResult(result, text)

	for _, dead := range result.StillDone {
		c.printNote(dead.String())
	}
	if stillDone, ok := errors.AsType[deadletters.StillDoneError](err); ok {
		err = fmt.Errorf("%w. %s", err, c.undoStep(stillDone.Recorded))
	}
	return errors.Join(err, printErr)
}

func forgottenText(count int) string {
	if count == 0 {
		return "nothing was undone: the store has no success of theirs from that period\n"
	}
	return fmt.Sprintf("successes forgotten: %d\n", count)
}

// undoStep leads to the import of the same dead letters that forgets the successes of a period.
func (c *deadLetterCall) undoStep(recorded deadletters.Period) string {
	path := c.args[1]
	return withSameInput(path, "To undo a wrong done") + c.commandFor("import", path, "--undo-done", recorded.String())
}

func undoDone(ctx context.Context, c *deadLetterCall, input io.Reader, recorded deadletters.Period) (deadletters.Imported, error) {
	backup, err := rereadable(input)
	if err != nil {
		return deadletters.Imported{}, output.Usagef("%v", err)
	}
	return c.queue.UndoDone(ctx, backup, recorded, c.printProgress)
}

// openInput opens a file, or standard input for the path "-". A failure is a UsageError.
func (c *invocation) openInput(path string) (io.ReadCloser, error) {
	if path == "-" {
		return io.NopCloser(c.host.Stdin()), nil
	}

	file, err := os.Open(path)
	if err != nil {
		return nil, output.Usagef("%v", err)
	}

	return file, nil
}

// writeNewFile writes content to a file that must not exist yet.
func writeNewFile(path string, content []byte) error {
	file, err := deadletters.CreateFile(path)
	if err != nil {
		return err
	}

	return writeAndClose(file, content)
}

func writeAndClose(file *os.File, content []byte) error {
	_, writeErr := file.Write(content)
	closeErr := file.Close()
	return errors.Join(writeErr, closeErr)
}

// removeIfEmpty removes a new file to which nothing was written, so that the next try can use its name.
func removeIfEmpty(path string) {
	info, err := os.Stat(path)
	if err == nil && info.Size() == 0 {
		_ = os.Remove(path) // the next try reports a file that is left
	}
}

// canWriteHere reports whether files can be created in the current folder. In most containers they cannot.
func canWriteHere() bool {
	probe, err := os.CreateTemp(".", ".rabbitonce-*")
	if err != nil {
		return false
	}
	return errors.Join(probe.Close(), os.Remove(probe.Name())) == nil
}
