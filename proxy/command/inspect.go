package command

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net/http"
	"strings"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/admin"
	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/inspect"
	"rabbitonce/proxy/internal/failure"
	"rabbitonce/proxy/pipeline"
	"rabbitonce/proxy/status"
)

const sourceUsage = "look only under this entry of DEDUP_ID_FROM: message-id, correlation-id, header:NAME, json:/POINTER, hash"

func inspectCommand() Command {
	return Command{
		Name: "inspect", Arguments: "QUEUE [ID]", Short: "show the record of a message ID; without ID, a queue's problems and recent failures",
		Long: `With ID, reads the record from the store and shows where the message may be. This needs the environment of the rabbitonce
process. Without ID, or with DEDUP_STORE=memory, queries the process at ADMIN_ADDR. Changes nothing.
QUEUE is one of QUEUES. ID is looked up under every entry of DEDUP_ID_FROM. Put "--" before an ID that starts with a hyphen.
Exit code 0 if there is a record; 1 if there is none or the store is unreachable; 2 for invalid arguments or configuration.`,
		setup: func(flags *flag.FlagSet) action {
			source := flags.String("source", "", sourceUsage)
			return func(ctx context.Context, c *invocation) error {
				if len(c.args) == 2 {
					return withQuery(c, *source, func(q *inspect.Query, store records) error { return inspectMessage(ctx, c, q, store) })
				}
				printText := func(a admin.FailuresAnswer) { printQueue(c, a, time.Now()) }
				return callAdmin(ctx, c, admin.CallTimeout, http.MethodGet, admin.QueuePath(c.args[0])+"/messages", nil, printText)
			}
		},
	}
}

// records are those of one message ID.
type records interface {
	Records(context.Context) ([]inspect.RecordInfo, error)
	Forget(context.Context, inspect.ForgetOptions) (inspect.RecordInfo, error)
}

// withQuery calls use with the query for the arguments QUEUE ID and the way to its records, and closes the store afterwards.
func withQuery(c *invocation, source string, use func(*inspect.Query, records) error) error {
	cfg, queue, err := c.loadQueue()
	if err != nil {
		return err
	}
	q, err := inspect.NewQuery(queue, c.args[1], source, answer.OnCommandLine)
	if err != nil {
		return err
	}
	if cfg.Dedup.Store == dedup.StoreMemory { // only the running process has the records
		return use(q, admin.RemoteQuery{Environ: c.environ, Queue: queue.Name, ID: q.ID, Source: source})
	}
	if q.Store, err = config.OpenStore(cfg); err != nil {
		return err
	}
	defer func() { _ = q.Store.Close() }()
	return use(q, q)
}

func inspectMessage(ctx context.Context, c *invocation, q *inspect.Query, store records) error {
	found, err := store.Records(ctx)
	if err != nil && !errors.As(err, new(answer.NotFoundError)) {
		return err
	}
	result := admin.RecordsAnswer{Queue: q.Queue.Name, ID: q.ID, Records: found}
	addReplicaState(ctx, c.environ, &result)
	if c.json {
		return errors.Join(err, answer.PrintJSON(c, result))
	}
	for _, r := range found {
		c.printf("%s\n", r.Text(q.Queue))
	}
	switch now := time.Now(); {
	case result.Request != nil:
		c.printf("This replica sent it to the service %s and has no answer yet\n", answer.RelativeTime(result.Request.Since, now))
	case result.Job != nil:
		c.printf("The service accepted it as a job %s; last report to this replica: %s\n",
			answer.RelativeTime(result.Job.Since, now), lastReportText(*result.Job, now))
	case result.LastTry != nil:
		c.printf("%s\n", lastTryText(*result.LastTry, now))
	}
	return err
}

// addReplicaState adds the message's request in flight, its job and its last failure, if a running process knows them.
func addReplicaState(ctx context.Context, environ []string, result *admin.RecordsAnswer) {
	const timeout = time.Second // short, because this information is optional; the process may wait half of it for the broker
	var state admin.FailuresAnswer
	if admin.Call(ctx, environ, timeout, http.MethodGet, admin.QueuePath(result.Queue)+"/messages", nil, &state) != nil {
		return
	}
	for _, r := range state.Requests {
		if r.ID == pipeline.ShortID(result.ID) {
			result.Request = &r
		}
	}
	for _, j := range state.Jobs {
		if j.ID == pipeline.ShortID(result.ID) {
			result.Job = &j
		}
	}
	for _, m := range state.Messages {
		if m.ID == pipeline.ShortID(result.ID) {
			result.LastTry = &m
		}
	}
}

func lastTryText(last status.RecentFailure, now time.Time) string {
	ago := answer.RelativeTime(last.At, now)
	why, unpublished := strings.CutSuffix(last.Why, status.UnpublishedSuffix)
	if why != status.DeadLetterPrefix+dedup.ReasonConflict.String() {
		return "This replica tried it " + ago + " without success: " + failureText(last)
	}
	event := "was dead-lettered " + ago
	if unpublished {
		event = "is being dead-lettered"
	}
	return "The record belongs to the message that came first. Another message, with the same ID and a different body, " + event +
		" (conflict). " + failure.ConflictAdvice
}

func failureText(f status.RecentFailure) string {
	if f.Response != "" {
		f.Why += "; response: " + f.Response
	}
	return answer.Escape(f.Why)
}

func printQueue(c *invocation, a admin.FailuresAnswer, now time.Time) {
	c.printf("queue %s: %d request(s) in flight, %d message(s) waiting in this replica\n", answer.Printable(a.Queue), a.InFlight, a.Waiting)
	for _, n := range a.Notices {
		c.printf("\n%s\n  meanwhile  %s\n  to do      %s\n",
			answer.Escape(answer.Sentence(n.What)), n.Meanwhile, answer.Escape(n.RemedyFor(a.Queue)))
		if n.Said != "" {
			c.printf("  details    %s\n", answer.OneLine(n.Said))
		}
	}
	other := ""
	if len(a.Requests) > 0 {
		other = "other "
		c.printf("\nRequests in flight, oldest first:\n")
		rows := []string{"message ID\tsent\tattempt"}
		for _, r := range a.Requests {
			ids := answer.Printable(r.ID)
			if r.Others > 0 {
				ids += fmt.Sprintf(" and %d more", r.Others)
			}
			rows = append(rows, fmt.Sprintf("%s\t%s\t%d", ids, answer.RelativeTime(r.Since, now), r.Attempt))
		}
		_ = c.printTable(rows)
	}
	if len(a.Jobs) > 0 {
		other = "other "
		printJobs(c, a.Jobs, now)
	}
	if a.Nameless > 0 {
		other = "other "
		c.printf("\n%d message(s) without an ID were dead-lettered since this replica started.\n", a.Nameless)
		c.printf("List the dead letters: %s\n", answer.Command("redrive", []string{a.Queue}, "--dry-run"))
		c.printf("With DEADLETTER_MODE=reject, add --from and the name of the queue behind the dead-letter exchange.\n")
	}
	if len(a.Messages) == 0 {
		if len(a.Notices) > 0 || a.Waiting > 0 { // these may be about messages that were never tried
			c.printf("\nThis replica has no %smessage IDs to list.\n", other)
		} else {
			c.printf("\nThis replica knows of no %smessage that failed or is pending.\n", other)
		}
		c.printf("Count the queued, delayed and dead-lettered messages: rabbitonce check\n")
		c.printf("Other replicas or consumers may also hold messages: rabbitmqctl list_consumers\n")
		return
	}
	printFailures(c, a.Messages, now)
	c.printf("\nDetails of one message: %s\n", answer.Command("inspect", []string{a.Queue, exampleID(a.Messages)}))
}

func printJobs(c *invocation, jobs []status.Job, now time.Time) {
	c.printf("\nRunning jobs, oldest first:\n")
	rows := []string{"message ID\tstarted\tattempt\tlast report"}
	for _, j := range jobs {
		rows = append(rows, fmt.Sprintf("%s\t%s\t%d\t%s", answer.Printable(j.ID), answer.RelativeTime(j.Since, now), j.Attempt, lastReportText(j, now)))
	}
	_ = c.printTable(rows)
}

func lastReportText(j status.Job, now time.Time) string {
	if j.LastReport.IsZero() {
		return "none"
	}
	return answer.RelativeTime(j.LastReport, now)
}

// exampleID returns a placeholder, or an ID that looks like a flag, to show how that is written.
func exampleID(failures []status.RecentFailure) string {
	for _, f := range failures {
		if strings.HasPrefix(f.ID, "-") {
			return f.ID
		}
	}
	return "ID"
}

func printFailures(c *invocation, failures []status.RecentFailure, now time.Time) {
	c.printf("\n%d message(s) did not succeed when this replica last tried them, latest first:\n", len(failures))
	rows := []string{"message ID\ttried\tattempts\tnext\twhy"}
	for _, m := range failures {
		next := "due"
		if m.Next == nil {
			next = "never"
		} else if m.Next.After(now) {
			next = answer.RelativeTime(*m.Next, now)
		}
		rows = append(rows, fmt.Sprintf("%s\t%s\t%d\t%s\t%s", answer.Printable(m.ID), answer.RelativeTime(m.At, now), m.Attempts, next, failureText(m)))
	}
	_ = c.printTable(rows)
}
