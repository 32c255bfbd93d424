package command

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"time"

	"rabbitonce/proxy/output"
	"rabbitonce/proxy/records/inspect"
)

func forgetCommand() Command {
	return Command{
		Name:      "forget",
		Arguments: "QUEUE [ID]",
		Short:     "delete records, so that their messages count as new",
		Long: `Lets a dead-lettered or delayed message be processed at once, and resets its attempts and unknown outcomes. Moves no message.
After an unknown outcome, a duplicate can then repeat the work: use the actions done and retry of dead-letters instead.
Needs --force if a request may be in flight, and --done if the message has succeeded.
If a replica changes the record meanwhile, the record is checked again before it is deleted.
With Redis, it first waits until no replica remembers the record: a few seconds, or five minutes after a replica was killed.

Without ID, it prepares a replay: --done with --since, --until or --ids deletes the selected successes of the queue, and no other
records. It asks first on a terminal, and is safe to interrupt. Without --ids, it needs Redis and the permission +scan.

Exit code 0 if a record was deleted, and after a dry run; 1 if there is none or the deletion was refused; ` +
			`2 for invalid arguments or configuration.`,
		setup: func(flags *flag.FlagSet) action {
			var options inspect.ForgetOptions
			var many forgetMany
			many.declare(flags)
			flags.StringVar(&many.source, "source", "", sourceUsage)
			flags.BoolVar(&options.Force, "force", false,
				"forget even if a request may be in flight: the message may be processed twice at once")
			flags.BoolVar(&options.Done, "done", false,
				"forget a message that has succeeded: a duplicate is processed a second time")

			return func(ctx context.Context, c *invocation) error {
				hasID := len(c.args) == 2
				if !hasID {
					return many.run(ctx, c, options)
				}
				if many.hasSelection() || many.column != "" || many.dryRun {
					return output.Usagef("--since, --until, --ids, --column and --dry-run are for a selection: leave out the ID")
				}

				return withQuery(c, many.source, func(query *inspect.Query, store recordStore) error {
					return forget(ctx, c, query, store, options)
				})
			}
		},
	}
}

// forget deletes the record of one message ID, and prints what the record held.
func forget(
	ctx context.Context, c *invocation, query *inspect.Query, store recordStore, options inspect.ForgetOptions,
) error {
	stopExplaining := explainLongWait(c)
	deleted, err := store.Forget(ctx, options)
	stopExplaining()
	if err != nil {
		printErr := c.printResult(map[string]any{"forgotten": false, "problem": err.Error()}, noText)
		return errors.Join(err, printErr)
	}

	text := fmt.Sprintf("forgotten. %s\n\nIt was:\n%s",
		inspect.AfterForget(query.Queue, deleted), c.pasteableRecord(query.Queue, deleted).Text(query.Queue))
	return c.printResult(map[string]any{"forgotten": true, "was": deleted}, text)
}

// explainLongWait says why forget takes longer than the replicas need to answer, unless stop is called first.
func explainLongWait(c *invocation) (stop func()) {
	const usualWait = 15 * time.Second

	printed := make(chan struct{})
	timer := time.AfterFunc(usualWait, func() {
		defer close(printed)
		c.reportProgress("still waiting: with Redis, this takes up to five minutes after a replica was killed or cut off")
	})

	return func() {
		if !timer.Stop() {
			<-printed
		}
	}
}
