package command

import (
	"context"
	"flag"
	"fmt"
	"slices"
	"strings"
	"time"

	"rabbitonce/dedup/id"
	"rabbitonce/proxy/admin"
	"rabbitonce/proxy/admin/adminclient"
	"rabbitonce/proxy/deadletters/letter"
	"rabbitonce/proxy/output"
	"rabbitonce/proxy/output/remedy"
	"rabbitonce/proxy/status"
	"rabbitonce/proxy/status/failure"
)

// declareEventFilter declares the options that select the messages which inspect lists.
func declareEventFilter(flags *flag.FlagSet) *id.EventFilter {
	filter := new(id.EventFilter)
	addTo := func(list *[]string) func(string) error {
		return func(text string) error {
			entries, err := letter.SplitList(text)
			*list = append(*list, entries...)
			return err
		}
	}

	flags.Func("routing-key", "without ID, list only these first routing `keys`, comma-separated", addTo(&filter.RoutingKeys))
	flags.Func("type", "without ID, list only these message `types`, comma-separated", addTo(&filter.Types))
	return filter
}

// inspectQueue implements inspect without an ID: it prints what the running process knows of a queue.
func inspectQueue(ctx context.Context, c *invocation, events id.EventFilter) error {
	state, err := c.askReplica(ctx, c.args[0], adminclient.CallTimeout)
	if err != nil {
		return err
	}

	listed := len(state.Requests) + len(state.Messages)
	state.Requests = slices.DeleteFunc(state.Requests, func(r status.InFlightRequest) bool {
		return !events.Matches(eventOfRequest(r))
	})
	state.Messages = slices.DeleteFunc(state.Messages, func(f status.RecentFailure) bool {
		return !events.Matches(eventOfFailure(f))
	})
	if c.json {
		return output.PrintJSON(c, state)
	}

	printQueue(c, state, time.Now())
	if leftOut := listed - len(state.Requests) - len(state.Messages); leftOut > 0 {
		c.printf("Left out: %d message(s) with another routing key or type\n", leftOut)
	}
	return nil
}

func eventOfRequest(r status.InFlightRequest) id.Event {
	return id.Event{RoutingKey: r.RoutingKey, Type: r.Type}
}

func eventOfFailure(f status.RecentFailure) id.Event {
	return id.Event{RoutingKey: f.RoutingKey, Type: f.Type}
}

func printQueue(c *invocation, state admin.FailuresAnswer, now time.Time) {
	c.printf("queue %s: %d request(s) in flight, %d message(s) waiting in this replica\n",
		output.Printable(state.Queue), state.InFlight, state.Waiting)
	printReady(c, state)

	for _, notice := range state.MarkedNotices() {
		printNotice(c, state.Queue, notice)
	}
	for _, text := range slices.Concat(state.ProcessWarnings, state.SetupWarnings) {
		c.printf("\nwarning: %s\n", output.Printable(text))
	}

	if len(state.Requests) > 0 {
		printRequests(c, state.Requests, now)
	}
	if len(state.Jobs) > 0 {
		printJobs(c, state.Jobs, now)
	}
	if state.Nameless > 0 {
		c.printf("\n%d message(s) without an ID were dead-lettered since this replica started.\n", state.Nameless)
		c.printf("List the dead letters: %s\n", c.pasteable(remedy.Command("dead-letters list", []string{state.Queue})))
	}

	if len(state.Messages) == 0 {
		printNoFailures(c, state)
		return
	}
	printFailures(c, state.Messages, now)
	example := remedy.Command("inspect", []string{state.Queue, exampleID(state.Messages)})
	c.printf("\nDetails of one message: %s\n", c.pasteable(example))
}

// withoutPointerToInspect leaves out the sentences that refer to the list which inspect is about to print.
func withoutPointerToInspect(advice remedy.Text) (rest remedy.Text) {
	for _, sentence := range advice.Sentences() {
		if strings.HasPrefix(sentence.String(), "rabbitonce inspect QUEUE ") {
			continue
		}
		if rest != "" {
			rest += " "
		}
		rest += sentence
	}
	return rest
}

// printReady prints how many messages wait in the broker, and how long they will take, as far as that is known.
func printReady(c *invocation, state admin.FailuresAnswer) {
	if state.Ready == nil {
		return
	}

	estimate := ""
	if workTime := state.Backlog.WorkTime(); workTime > 0 && *state.Ready > 0 {
		estimate = ", which will take about " + output.Duration(workTime)
	}
	c.printf("%d message(s) ready in the broker%s\n", *state.Ready, estimate)
}

// printNotice prints a problem of the queue, its effect, its remedy and the error behind it, if any.
func printNotice(c *invocation, queue string, notice status.Notice) {
	notice.Remedy = withoutPointerToInspect(notice.Remedy)

	headline := output.Escape(output.Sentence(notice.What))
	remedy := output.Escape(c.pasteable(notice.RemedyFor(queue)))
	c.printf("\n%s\n  meanwhile  %s\n  to do      %s\n", headline, notice.Meanwhile, remedy)

	if notice.Said != "" {
		c.printf("  details    %s\n", output.OneLine(notice.Said))
	}
	if notice.Page != "" {
		c.printf("  more       %s\n", output.OneLine(notice.Page))
	}
}

func printRequests(c *invocation, requests []status.InFlightRequest, now time.Time) {
	c.printf("\nRequests in flight, oldest first:\n")

	rows := []string{"message ID\tevent\tsent\tattempt"}
	for _, request := range requests {
		ids := output.Printable(output.ListedID(request.ID))
		if request.Others > 0 { // a batch
			ids += fmt.Sprintf(" and %d more", request.Others)
		}
		rows = append(rows, fmt.Sprintf("%s\t%s\t%s\t%d",
			ids, output.Escape(eventOfRequest(request).String()), output.RelativeTime(request.Since, now), request.Attempt))
	}
	_ = c.printTable(withoutEmptyColumn(rows, "event"))
}

func printJobs(c *invocation, jobs []status.Job, now time.Time) {
	c.printf("\nRunning jobs, oldest first:\n")

	rows := []string{"message ID\tstarted\tattempt\tlast report"}
	for _, job := range jobs {
		rows = append(rows, fmt.Sprintf("%s\t%s\t%d\t%s",
			output.Printable(output.ListedID(job.ID)), output.RelativeTime(job.Since, now), job.Attempt, lastReportText(job, now)))
	}
	_ = c.printTable(rows)
}

// lastReportText says how long ago the service last reported on a job.
func lastReportText(j status.Job, now time.Time) string {
	if j.LastReport.IsZero() {
		return "none"
	}
	return output.RelativeTime(j.LastReport, now)
}

// printNoFailures says that this replica has no failed messages to list, and where else to look for messages.
func printNoFailures(c *invocation, state admin.FailuresAnswer) {
	qualifier := ""
	someListed := len(state.Requests) > 0 || len(state.Jobs) > 0 || state.Nameless > 0
	if someListed {
		qualifier = "other " // than those that were printed above
	}

	mayHaveUntriedMessages := len(state.Notices) > 0 || state.Waiting > 0
	if mayHaveUntriedMessages {
		c.printf("\nThis replica has no %smessage IDs to list.\n", qualifier)
	} else {
		c.printf("\nThis replica knows of no %smessage that failed or is pending.\n", qualifier)
	}

	c.printf("Count the queued, delayed and dead-lettered messages: %s\n", c.pasteable("`rabbitonce check`"))
	c.printf("Other replicas or consumers may also hold messages: rabbitmqctl list_consumers\n")
}

func printFailures(c *invocation, failures []status.RecentFailure, now time.Time) {
	c.printf("\n%d message(s) did not succeed when this replica last tried them, latest first:\n", len(failures))

	rows := []string{"message ID\tevent\ttried\tattempts\tnext\twhy"}
	for _, failed := range failures {
		next := "due"
		if failed.Next == nil {
			next = "-"
		} else if failed.Next.After(now) {
			next = output.RelativeTime(*failed.Next, now)
		}

		tried := output.RelativeTime(failed.At, now)
		rows = append(rows, fmt.Sprintf("%s\t%s\t%s\t%d\t%s\t%s",
			output.Printable(output.ListedID(failed.ID)), output.Escape(eventOfFailure(failed).String()),
			tried, failed.Attempts, next, failureText(failed)))
	}
	_ = c.printTable(withoutEmptyColumn(rows, "event"))

	if slices.ContainsFunc(failures, func(f status.RecentFailure) bool { return output.ListedID(f.ID) != f.ID }) {
		c.printf("\nLong IDs are shortened. To see them, add --json.\n")
	}

	isOverdue := func(f status.RecentFailure) bool { return f.Next != nil && now.Sub(*f.Next) > failure.OverdueAfter }
	if slices.ContainsFunc(failures, isOverdue) {
		c.printf("\nAnother replica may have finished a message that is listed as due. Its details show that.\n")
	}

	if slices.ContainsFunc(failures, func(f status.RecentFailure) bool { return f.Next == nil }) {
		c.printf("\nA dead letter in this list may have been marked as done, discarded or retried since.\n")
	}
}

// exampleID returns the ID for an example command: normally the placeholder "ID". If a listed ID looks like a flag,
// it returns that ID, so that the example shows how to pass it.
func exampleID(failures []status.RecentFailure) string {
	for _, f := range failures {
		if strings.HasPrefix(f.ID, "-") {
			return f.ID
		}
	}
	return "ID"
}
