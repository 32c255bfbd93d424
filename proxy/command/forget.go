package command

import (
	"context"
	"errors"
	"flag"
	"fmt"

	"rabbitonce/proxy/inspect"
)

func forgetCommand() Command {
	return Command{
		Name:      "forget",
		Arguments: "QUEUE ID",
		Short:     "delete the record of an ID, so that its message counts as new",
		Long: `Lets a dead-lettered or delayed message be processed at once, and resets its attempts and unknown outcomes. Moves no message.
Needs --force if a request may be in flight, and --done if the message has succeeded.
If a replica changes the record meanwhile, the record is checked again before it is deleted.
Exit code 0 if the record was deleted; 1 if there is none or the deletion was refused; 2 for invalid arguments or configuration.`,
		setup: func(flags *flag.FlagSet) action {
			var options inspect.ForgetOptions
			source := flags.String("source", "", sourceUsage)
			flags.BoolVar(&options.Force, "force", false,
				"forget even if a request may be in flight: the message may be processed twice at once")
			flags.BoolVar(&options.Done, "done", false,
				"forget a message that has succeeded: a duplicate is processed a second time")

			return func(ctx context.Context, c *invocation) error {
				return withQuery(c, *source, func(query *inspect.Query, store recordStore) error {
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
	deleted, err := store.Forget(ctx, options)
	if err != nil {
		printErr := c.printResult(map[string]any{"forgotten": false, "problem": err.Error()}, noText)
		return errors.Join(err, printErr)
	}

	text := fmt.Sprintf("forgotten. %s\n\nIt was:\n%s",
		inspect.AfterForget(query.Queue, deleted), deleted.Text(query.Queue))
	return c.printResult(map[string]any{"forgotten": true, "was": deleted}, c.pasteable(text))
}
