package command

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/admin"
	"rabbitonce/proxy/admin/adminclient"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/output"
	"rabbitonce/proxy/output/remedy"
	"rabbitonce/proxy/pipeline/message"
	"rabbitonce/proxy/records/inspect"
	"rabbitonce/proxy/status"
	"rabbitonce/proxy/status/failure"
)

func inspectCommand() Command {
	return Command{
		Name:      "inspect",
		Arguments: "QUEUE [ID]",
		Short:     "show what became of a message, or what is wrong with a queue",
		Long: `With ID, reads the record from the store and the dead letters from the broker, and names the next step. This needs the
environment of the rabbitonce process. Dead letters are read as by dead-letters list, which can republish them; if that fails,
the rest is still shown.

Without ID, shows the queue's problems and recent failures. For that, and with DEDUP_STORE=memory, it queries the process at
ADMIN_ADDR. It changes no record.

QUEUE is one of QUEUES. ID is looked up under every entry of DEDUP_ID_FROM. Put "--" before an ID that starts with a hyphen.
Exit code 0 if there is a record or a dead letter; 1 if there is neither or the store is unreachable; 2 for invalid arguments or configuration.`,
		setup: func(flags *flag.FlagSet) action {
			source := flags.String("source", "", sourceUsage)
			from := flags.String("from", "", fromUsage)
			events := declareEventFilter(flags)

			inspectID := guardMemory(func(ctx context.Context, c *invocation) error {
				return withQuery(c, *source, func(query *inspect.Query, store recordStore) error {
					return inspectMessage(ctx, c, query, store, *from)
				})
			})

			return func(ctx context.Context, c *invocation) error {
				hasID := len(c.args) == 2
				if !hasID {
					return inspectQueue(ctx, c, *events)
				}
				if !events.IsZero() {
					return output.Usagef("--routing-key and --type select among the messages of a queue: leave out the ID")
				}
				return inspectID(ctx, c)
			}
		},
	}
}

// messageReport is everything that inspect knows about one message ID.
type messageReport struct {
	admin.RecordsAnswer
	deadLetterFindings
	backlogFindings
}

// inspectMessage prints the records and dead letters of one message ID, and what the running process knows of it.
// If there is neither a record nor a dead letter, it prints the rest and returns a NotFoundError.
// from is the option --from.
func inspectMessage(ctx context.Context, c *invocation, query *inspect.Query, store recordStore, from string) error {
	records, err := store.Records(ctx)
	_, noRecord := errors.AsType[output.NotFoundError](err)
	if err != nil && !noRecord {
		return err
	}

	var report messageReport
	report.RecordsAnswer = admin.RecordsAnswer{Queue: query.Queue.Name, ID: query.ID, Records: records}
	addReplicaState(ctx, c, &report.RecordsAnswer)
	report.deadLetterFindings = findDeadLetters(ctx, c, from, query.ID, records)

	onlyDeadLetters := noRecord && len(report.DeadLetters) > 0
	if onlyDeadLetters {
		err = nil // dead-lettering ordinarily deletes the record
	} else if noRecord && len(report.longerIDCommands) > 0 {
		err = partialIDError(query, report.longerIDCommands)
	} else if noRecord {
		report.backlogFindings = findBacklog(ctx, c, query)
	}

	if c.json {
		printErr := output.PrintJSON(c, report)
		return errors.Join(err, printErr)
	}

	if onlyDeadLetters {
		c.printf("queue %s, message ID %s: no record, so a duplicate would be processed as if it were new\n\n",
			report.Queue, output.Printable(report.ID))
	}

	var commands []remedy.Text // a dead letter can repeat the advice of a record
	for _, record := range records {
		commands = append(commands, record.Commands(query.Queue)...)
		replacesToDo := func(dead foundDeadLetter) bool { return dead.ToDo == record.ToDo || dead.SearchedInVain }
		if slices.ContainsFunc(report.DeadLetters, replacesToDo) {
			record.ToDo = "" // follows with the dead letter
		}
		c.printf("%s\n", c.pasteableRecord(query.Queue, record).Text(query.Queue))
	}
	printDeadLetterFindings(c, report.deadLetterFindings, commands, time.Now())
	if noRecord && len(report.DeadLetters) == 0 && report.Problem == "" {
		c.printf("No dead letter in %s has this whole ID. To search their IDs and content: %s\n", report.queue, report.searchCommand)
	}
	printBacklogFindings(c, report.backlogFindings)
	printReplicaState(c, report.RecordsAnswer, time.Now())
	return err
}

// partialIDError offers commands for the IDs that the operator may have meant, such as order-placed/4711 for 4711.
func partialIDError(query *inspect.Query, commands []string) error {
	const format = "nothing is recorded for message ID %s in queue %s, but inspect needs the whole ID. " +
		"These dead letters have an ID that contains it:\n  %s"

	text := fmt.Sprintf(format, output.Printable(query.ID), query.Queue.Name, strings.Join(commands, "\n  "))
	return output.NotFoundError{Text: text}
}

// glanceTimeout is for what a command can do without. The process may need half a second to ask the broker.
const glanceTimeout = time.Second

// askReplica returns what the process at ADMIN_ADDR knows about a queue.
func (c *invocation) askReplica(ctx context.Context, queue string, timeout time.Duration) (state admin.FailuresAnswer, err error) {
	err = c.process().Call(ctx, timeout, http.MethodGet, adminclient.QueuePath(queue)+"/messages", nil, &state)
	return state, err
}

// addReplicaState adds the message's request in flight, its job and its last failure, if a running process knows them.
func addReplicaState(ctx context.Context, c *invocation, result *admin.RecordsAnswer) {
	state, err := c.askReplica(ctx, result.Queue, glanceTimeout)
	if err != nil {
		return
	}

	shortID := message.ShortID(result.ID) // the process shortens long IDs in its lists
	for _, request := range state.Requests {
		if request.ID == shortID {
			result.Request = &request
		}
	}
	for _, job := range state.Jobs {
		if job.ID == shortID {
			result.Job = &job
		}
	}
	for _, failed := range state.Messages {
		if failed.ID == shortID {
			result.LastTry = &failed
		}
	}
}

// printReplicaState prints a line about the message's request in flight, or else its job, or else its last failure.
func printReplicaState(c *invocation, result admin.RecordsAnswer, now time.Time) {
	succeededLater := func(record inspect.RecordInfo) bool {
		return record.DoneAt != nil && record.DoneAt.After(result.LastTry.At)
	}

	switch {
	case result.Request != nil:
		c.printf("This replica sent it to the service %s and has no answer yet\n",
			output.RelativeTime(result.Request.Since, now))
	case result.Job != nil:
		c.printf("The service accepted it as a job %s; last report to this replica: %s\n",
			output.RelativeTime(result.Job.Since, now), lastReportText(*result.Job, now))
	case result.LastTry != nil && !slices.ContainsFunc(result.Records, succeededLater):
		c.printf("%s\n", lastTryText(*result.LastTry, now))
	}
}

// lastTryText describes the last failure of a message ID. That of a conflict belongs to another message than the record.
func lastTryText(last status.RecentFailure, now time.Time) string {
	ago := output.RelativeTime(last.At, now)
	switch {
	case last.Why == failure.NotDueText || last.Why == failure.BusyText:
		return "This replica received it " + ago + ", and did not send it: " + last.Why
	case strings.HasPrefix(last.Why, failure.DeadLetterPrefix+dedup.ReasonConflict.String()):
		return "This replica received another message with this ID " + ago + ": " + failureText(last)
	default:
		return "This replica tried it " + ago + " without success: " + failureText(last)
	}
}

// failureText returns the reason for a failure and the service's response, escaped for a terminal.
func failureText(failed status.RecentFailure) string {
	text := failed.Why
	if failed.Response != "" {
		text += "; response: " + failed.Response
	}
	return output.Escape(text)
}

// pasteableRecord applies [invocation.pasteable] to the advice in a record.
func (c *invocation) pasteableRecord(queue config.Queue, record inspect.RecordInfo) inspect.RecordInfo {
	commands := record.Commands(queue)

	record.Where = c.pasteable(remedy.Restore(record.Where, commands...))
	record.ToDo = c.pasteable(remedy.Restore(record.ToDo, commands...))
	return record
}
