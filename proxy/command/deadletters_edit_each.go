package command

import (
	"context"

	"rabbitonce/proxy/deadletters"
	"rabbitonce/proxy/output"
)

// runForEach sends every selected dead letter under a new ID.
func (o *editOptions) runForEach(ctx context.Context, c *deadLetterCall) error {
	if !o.keepBody || c.selector.IsZero() {
		return output.Usagef("--each needs --keep-body, and a selection such as --reason conflict")
	}

	edit := bulkAction{
		resultLabel: "sent under a new ID",
		guard:       (*deadletters.Queue).ForNewIDs,
		warning:     c.queue.NewIDsWarning(),
		question:    "Process %d dead letter(s) of %s as new events, under new IDs?",
		yes:         o.yes,
		review:      printSameBodies,
		run:         o.sendUnderNewIDs,
	}
	return edit.selectAndRun(ctx, c)
}

func (o *editOptions) sendUnderNewIDs(
	ctx context.Context, c *deadLetterCall, selected deadletters.Selection,
) (deadletters.Result, error) {
	c.printReturnWarning(ctx)
	result, path, err := o.backup.run(c, selected, func(file deadletters.Backup) (deadletters.Result, error) {
		return c.queue.SendUnderNewIDs(ctx, selected.Names, file, c.printProgress)
	})

	if result.Changed > 0 && path != "" {
		result.Notes = append(result.Notes, "The originals are saved in "+path)
	}
	return result, err
}

func printSameBodies(ctx context.Context, c *deadLetterCall, selected deadletters.Selection) error {
	ctx, stop := c.untilSignal(ctx)
	defer stop()

	warnings, err := c.queue.SameBodyWarnings(ctx, selected, c.printProgress)
	for _, warning := range warnings {
		c.printWarning(warning)
	}
	return err
}
