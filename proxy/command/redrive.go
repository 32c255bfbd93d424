package command

import (
	"context"
	"errors"
	"flag"

	"rabbitonce/proxy/deadletters/redrive"
	"rabbitonce/proxy/output"
)

const redriveHelp = `Publishes each dead letter of QUEUE to QUEUE, oldest first, and acknowledges it once the broker has confirmed the copy.
Attempts and RETRY_MAX_AGE start again. Dead letters that are not selected, or belong to other queues, stay.

Needs the environment of the rabbitonce process, but not the process. It is safe to interrupt, even with kill -9:
at worst a message is in both queues, and the duplicate is detected. With --json, prints one object per line; the last is the summary.

` + leftOutHelp + `

With --delete, if the selected dead letters of an ID are different events, nothing is deleted.
Exit code 0; 1 after an interruption or a failure, if an --id was not found or was left out,
or if another reader holds dead letters; 2 for invalid or ambiguous arguments.`

func redriveCommand() Command {
	return Command{
		Name:      "redrive",
		Arguments: "QUEUE",
		Short:     "put the dead letters of a queue back into the queue",
		Long:      redriveHelp,
		setup:     setupRedrive,
	}
}

func setupRedrive(flags *flag.FlagSet) action {
	var options redrive.Options

	flags.StringVar(&options.From, "from", "", fromUsage)
	declareSelector(flags, &options.Selector)
	flags.StringVar(&options.Selector.BodyDigest, "body", "", "select only bodies whose SHA-256 begins with these 12 `digits`")
	flags.IntVar(&options.Limit, "limit", 0, "at most `N` dead letters, 0 for all")

	rate := declareRate(flags)
	flags.BoolVar(&options.DryRun, "dry-run", false, "only list the selected dead letters")
	flags.BoolVar(&options.Delete, "delete", false, "delete the selected dead letters permanently instead; requires --id")

	return guardMemory(func(ctx context.Context, c *invocation) error {
		if err := options.Validate(output.OnCommandLine); err != nil {
			return err
		}

		cfg, queue, err := c.loadQueue()
		if err != nil {
			return err
		}

		options.Rate = rate(options.DefaultRate(queue))
		prepared, err := redrive.Prepare(cfg, queue, options, output.OnCommandLine)
		if err != nil {
			return err
		}

		call := &deadLetterCall{invocation: c, queue: prepared.Queue, from: options.From}
		return call.redrive(ctx, prepared, cfg.EnvFile)
	})
}

// redrive runs a redrive. It prints a summary even if the run fails or is interrupted.
func (c *deadLetterCall) redrive(ctx context.Context, prepared *redrive.Redrive, envFile string) error {
	ctx, stop := c.untilSignal(ctx)
	defer stop()
	c.host.SurviveClosedOutput() // the run must end cleanly even if its output is closed, as by "| head"

	output := &redrive.Output{Out: c, JSON: c.json, Warn: c.printWarning, Progress: c.printProgress}
	runErr := prepared.Run(ctx, output)

	c.printNotices(prepared.Result.Scan)
	printErr := output.Summary(&prepared.Report, envFile)
	c.printWhatToInspect(prepared.Result)
	return errors.Join(runErr, printErr)
}
