package command

import (
	"context"
	"flag"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"

	"rabbitonce/proxy/admin"
	"rabbitonce/proxy/answer"
	statuspkg "rabbitonce/proxy/status"
)

func adviseCommand() Command {
	return Command{
		Name: "advise", Arguments: "QUEUE",
		Short: "say which DEDUP_ID_FROM is right, as far as the messages of a queue tell",
		Long: `It asks the running process on HEALTH_ADDR, which has to run with DEDUP_MODE=observe: for each place that could hold an ID it has
counted how many messages have one there, how many have that of an earlier message with the same content (body, routing key, type), and how many
that of one with another content.
Exit code 0 when there is an answer, whatever it is; 1 when the process cannot be asked or does not observe the queue, 2 for a mistake in the command line.`,
		Setup: func(flags *flag.FlagSet) func(context.Context, *invocation) error {
			asJSON := flags.Bool("json", false, "print JSON")
			return func(ctx context.Context, c *invocation) error { return adviseOn(ctx, c, *asJSON) }
		},
	}
}

func adviseOn(ctx context.Context, c *invocation, asJSON bool) error {
	process, err := admin.OpenHealth(c.environ)
	if err != nil {
		return err
	}
	status, err := process.Status(ctx)
	if err != nil {
		return fmt.Errorf("advise: ask the running process: %w", err)
	}
	name := c.args[0]
	i := slices.IndexFunc(status.Queues, func(q statuspkg.Queue) bool { return q.Name == name })
	switch {
	case i < 0:
		return fmt.Errorf("advise: the running process does not consume the queue %s", answer.Printable(name))
	case status.Queues[i].Advice == nil:
		return fmt.Errorf("advise: the queue %s is not observed: set DEDUP_MODE=observe for it, restart, and let it run for a day", answer.Printable(name))
	}
	a := status.Queues[i].Advice
	if asJSON {
		return answer.PrintJSON(c.out, a)
	}
	_, _ = fmt.Fprintf(c.out, "queue %s, %d messages observed: %s\n%s\n", answer.Printable(name), a.Messages, a.Verdict, a.Text)
	if len(a.Places) == 0 {
		return nil
	}
	w := tabwriter.NewWriter(c.out, 0, 0, 2, ' ', 0)
	_, _ = fmt.Fprintln(w, "\n"+strings.Join([]string{"place", "messages", "same content", "other content", "verdict"}, "\t"))
	for _, p := range a.Places {
		_, _ = fmt.Fprintf(w, "%s\t%d\t%d\t%d\t%s\n", answer.Printable(p.Place), p.Carried, p.Repeats, p.Conflicts, p.Verdict)
	}
	return w.Flush()
}
