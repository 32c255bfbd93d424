package command

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"net/http"
	"strings"
	"text/tabwriter"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/admin"
	answerpkg "rabbitonce/proxy/answer"
	"rabbitonce/proxy/pipeline"
	"rabbitonce/proxy/status"
)

const sourceUsage = "look only where this entry of DEDUP_ID_FROM has put the ID: message-id, correlation-id, header:NAME, json:/POINTER, hash"

func inspectCommand() Command {
	return Command{
		Name: "inspect", Arguments: "QUEUE [ID]",
		Short: "tell what is recorded of a message ID, and where the message may be; without ID, why a queue stands still and which messages are not done",
		Long: `It reads the record in the store and changes nothing; it needs the environment of the running process and not the process.
Without ID it asks the running process, at ADMIN_ADDR, what the status page says of the queue, and for the latest messages that did not end done.
QUEUE is one of QUEUES. ID is looked for in every place that DEDUP_ID_FROM names; an ID that begins with a hyphen goes after "--".
Exit code 0 when there is a record, 1 when there is none or the store does not answer, 2 for a mistake in the command line or the configuration.`,
		Setup: func(flags *flag.FlagSet) func(context.Context, *invocation) error {
			source := flags.String("source", "", sourceUsage)
			asJSON := flags.Bool("json", false, "print JSON")
			return func(ctx context.Context, c *invocation) error {
				if len(c.args) == 1 {
					return listUndone(ctx, c, *asJSON)
				}
				return inspect(ctx, c, *source, *asJSON)
			}
		},
	}
}

func inspect(ctx context.Context, c *invocation, source string, asJSON bool) error {
	q, err := openQuery(c, source)
	if err != nil {
		return err
	}
	defer func() { _ = q.Store.Close() }()
	found, err := q.Records(ctx)
	if absent := (answerpkg.NotFoundError{}); err != nil && !errors.As(err, &absent) {
		return err
	}
	request, last := knownHere(ctx, c, q.ID)
	if asJSON {
		return errors.Join(err, answerpkg.PrintJSON(c.out, admin.RecordsAnswer{Queue: q.Queue.Name, ID: q.ID, Records: found, Request: request, LastTry: last}))
	}
	for _, s := range found {
		_, _ = fmt.Fprintln(c.out, s.Text(q.Queue))
	}
	switch now := time.Now(); {
	case request != nil:
		_, _ = fmt.Fprintf(c.out, "The replica beside this command sent it to the service %s, and has no answer yet\n", answerpkg.RelativeTime(request.Since, now))
	case last != nil:
		_, _ = fmt.Fprintln(c.out, lastTryText(*last, now))
	}
	return err
}

func lastTryText(last status.RecentFailure, now time.Time) string {
	ago := answerpkg.RelativeTime(last.At, now)
	if why, waits := strings.CutSuffix(last.Why, status.UnpublishedSuffix); why == status.DeadLetterPrefix+dedup.ReasonConflict.String() {
		went := "went to the dead letters " + ago
		if waits {
			went = "is on its way to the dead letters"
		}
		return "What is recorded is of the message that came first. Another one, with the same ID and a different body, " + went +
			" (conflict): to have that one done, publish it under a new ID"
	}
	return "The replica beside this command tried it " + ago + ", and it was not done: " + last.Why
}

// extraPatience is short: the answer is an extra.
const extraPatience = 500 * time.Millisecond

// knownHere is what the running process knows of a message: the request that is under way, and how the last try ended that was
// not done. Each is nil when there is none, or the process cannot be asked.
func knownHere(ctx context.Context, c *invocation, id string) (request *status.InFlightRequest, last *status.RecentFailure) {
	var answer admin.FailuresAnswer
	if admin.Call(ctx, c.environ, extraPatience, http.MethodGet, admin.QueuePath(c.args[0])+"/messages", nil, &answer) != nil {
		return nil, nil
	}
	for _, r := range answer.Requests {
		if r.ID == pipeline.ShortID(id) {
			request = &r
		}
	}
	for _, m := range answer.Messages {
		if m.ID == pipeline.ShortID(id) {
			last = &m
		}
	}
	return request, last
}

// listUndone asks the running process which messages are not done.
func listUndone(ctx context.Context, c *invocation, asJSON bool) error {
	var answer admin.FailuresAnswer
	err := admin.Call(ctx, c.environ, admin.CallTimeout, http.MethodGet, admin.QueuePath(c.args[0])+"/messages", nil, &answer)
	return printOrder(c.out, asJSON, err, answer, func() { printUndone(c.out, answer, time.Now()) })
}

func printUndone(out io.Writer, answer admin.FailuresAnswer, now time.Time) {
	queue := answerpkg.ShellQuote(answer.Queue)
	_, _ = fmt.Fprintf(out, "queue %s: %d request(s) under way, %d message(s) held here without one\n", answerpkg.Printable(answer.Queue), answer.InFlight, answer.Waiting)
	for _, n := range answer.Notices {
		_, _ = fmt.Fprintf(out, "\n%s\n  meanwhile  %s\n  to do      %s\n", answerpkg.Sentence(n.What), n.Meanwhile, n.RemedyFor(answer.Queue))
		if n.Said != "" {
			_, _ = fmt.Fprintf(out, "  said       %s\n", answerpkg.OneLine(n.Said))
		}
	}
	if len(answer.Requests) > 0 {
		_, _ = fmt.Fprint(out, "\nSent to the service and not answered yet, the oldest first:\n")
		w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
		_, _ = fmt.Fprintln(w, "\nmessage ID\tsent\tattempt")
		for _, r := range answer.Requests {
			_, _ = fmt.Fprintf(w, "%s\t%s\t%d\n", answerpkg.Printable(r.ID), answerpkg.RelativeTime(r.Since, now), r.Attempt)
		}
		_ = w.Flush()
	}
	if answer.Nameless > 0 {
		_, _ = fmt.Fprintf(out, "\n%d message(s) without an ID went to the dead letters since this replica's start: rabbitonce redrive %s --dry-run lists what is there\n", answer.Nameless, queue)
	}
	if len(answer.Messages) == 0 {
		other := ""
		if len(answer.Requests) > 0 || answer.Nameless > 0 {
			other = "other "
		}
		_, _ = fmt.Fprintf(out, "\nThis replica knows of no %smessage that was not done.\nHow many are in the queue, wait for a retry, or are dead: rabbitonce check\nOther replicas, and other consumers of the queue (rabbitmqctl list_consumers), may have some, too.\n", other)
		return
	}
	_, _ = fmt.Fprintf(out, "\n%d message(s) were not done when this replica last tried them, the latest first:\n", len(answer.Messages))
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	_, _ = fmt.Fprintln(w, "\nmessage ID\ttried\tattempts\tnext\twhy")
	for _, m := range answer.Messages {
		next := "never"
		if m.Next != nil {
			next = "due"
			if m.Next.After(now) {
				next = answerpkg.RelativeTime(*m.Next, now)
			}
		}
		_, _ = fmt.Fprintf(w, "%s\t%s\t%d\t%s\t%s\n", answerpkg.Printable(m.ID), answerpkg.RelativeTime(m.At, now), m.Attempts, next, m.Why)
	}
	_ = w.Flush()
	_, _ = fmt.Fprintf(out, "\nrabbitonce inspect %s ID tells the story of one\n", queue)
}
