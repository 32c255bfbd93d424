package command

import (
	"context"
	"errors"
	"flag"
	"fmt"

	"rabbitonce/proxy/answer"
	inspectpkg "rabbitonce/proxy/inspect"
)

func forgetCommand() Command {
	return Command{
		Name: "forget", Arguments: "QUEUE ID",
		Short: "delete the record of a message ID, so that the message is processed anew",
		Long: `It opens a dead record, lets a copy of a waiting message go at once, and forgets attempts and that an outcome was unknown. It moves no message.
Refused without a flag: a record under which a request may be at work (--force), and one that says done (--done).
A record that changes while it is looked at is looked at again; what a replica wrote meanwhile is never deleted unseen.
Exit code 0 when the record was deleted, 1 when there is none or it was refused, 2 for a mistake in the command line or the configuration.`,
		Setup: func(flags *flag.FlagSet) func(context.Context, *invocation) error {
			var o inspectpkg.ForgetOptions
			source := flags.String("source", "", sourceUsage)
			asJSON := flags.Bool("json", false, "print JSON")
			flags.BoolVar(&o.Force, "force", false, "forget even though a request may be at work: the message can then be executed twice at the same time")
			flags.BoolVar(&o.Done, "done", false, "forget a message that is done: a copy is then executed a second time")
			return func(ctx context.Context, c *invocation) error { return forget(ctx, c, *source, *asJSON, o) }
		},
	}
}

func forget(ctx context.Context, c *invocation, source string, asJSON bool, o inspectpkg.ForgetOptions) error {
	q, err := openQuery(c, source)
	if err != nil {
		return err
	}
	defer func() { _ = q.Store.Close() }()
	was, err := q.Forget(ctx, o)
	switch {
	case err != nil && asJSON:
		return errors.Join(err, answer.PrintJSON(c.out, map[string]any{"forgotten": false, "problem": err.Error()}))
	case err != nil:
		return err
	case asJSON:
		return answer.PrintJSON(c.out, map[string]any{"forgotten": true, "was": was})
	}
	_, err = fmt.Fprintf(c.out, "forgotten. %s\n\nIt was:\n%s", inspectpkg.AfterForget(q.Queue, was), was.Text(q.Queue))
	return err
}
