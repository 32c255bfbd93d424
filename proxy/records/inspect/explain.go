package inspect

import (
	"fmt"
	"strings"
	"time"
	"unicode"

	"rabbitonce/dedup"
	"rabbitonce/forward"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/output"
	"rabbitonce/proxy/output/remedy"
	"rabbitonce/proxy/status/failure"
)

// locate explains to the operator where the message of a record may be now, and what happens next.
func locate(q config.Queue, record dedup.Record, now time.Time) string {
	switch record.State {
	case dedup.StateDone:
		return "finished. Until the record expires, a duplicate is acknowledged without a request"
	case dedup.StateDead:
		if until := searchedUntil(q, record); now.Before(until) {
			return "in " + deadLetterLocation(q) + ", or waiting for a search until " + until.UTC().Format(time.RFC3339) +
				", because a slow request can still save its work"
		}
		return locateDead(q, record, now)
	case dedup.StateProcessing:
		if q.Forward.LongWork() {
			return locateJob(q, record, now)
		}
		return locateProcessing(q, record, now)
	}

	// The message waits for a retry.
	if now.Before(record.NotBefore) && q.DeadLetterMode != config.DeadLetterByReject {
		return locateWaiting(q) + ". It is claimed again when it is due"
	}

	return locateWaiting(q) + ". It is due. " + ifNothingHappens(q)
}

// ifNothingHappens is the step for a message that a replica should claim soon.
func ifNothingHappens(q config.Queue) string {
	return "If nothing happens, see `" + output.Command("inspect", []string{q.Name}) + "`. " +
		"A message that is in no queue any more may have expired: publish it again with the same ID"
}

// searchedUntil returns until when the replicas hold back the dead letter of a record, in order to search for its work. It
// is zero if they do not: see pipeline/delivery/slowrequest.go.
func searchedUntil(q config.Queue, record dedup.Record) time.Time {
	isUnknown := record.State == dedup.StateDead && record.Reason == dedup.ReasonUnknownOutcome
	if !isUnknown || !q.Forward.Searches() || q.Ordering.Enabled() {
		return time.Time{}
	}
	return record.NotBefore.Add(q.Forward.LateCommitWait())
}

// locateProcessing explains where a claimed message is: during its lease, until its request's deadline, or after both.
func locateProcessing(q config.Queue, record dedup.Record, now time.Time) string {
	switch {
	case now.Before(record.LeaseUntil):
		return "unacknowledged in " + q.Name + ": in flight in a replica, or next to be sent. " +
			"If that replica was killed, the message is claimed again after the lease and the request deadline"

	case now.Before(record.Deadline):
		return "unacknowledged in " + q.Name + ". Its lease has ended without a result. " +
			"The request may still be in flight, so nothing happens before its deadline"

	default:
		return "in " + q.Name + ". Its lease and its request deadline have ended without a result. " +
			"The next claim " + describeTakeover(q) + ". " + ifNothingHappens(q)
	}
}

// describeTakeover says what the claim does that follows an expired one. It completes a sentence.
func describeTakeover(q config.Queue) string {
	policy := q.Forward.OnUnknown
	setting := " (FORWARD_ON_UNKNOWN=" + string(policy) + ")"

	switch {
	case policy == forward.UnknownDeadLetter:
		return "makes it a dead letter, because its outcome is unknown" + setting
	case policy.Asks():
		return "sends it again only if its work is not found" + setting
	default:
		return "sends it again within the retry limits, flagged Delivery-Outcome-Unknown" + setting
	}
}

// locateJob explains where a claimed message is on a queue with jobs: work that the service accepts first
// and reports on later.
func locateJob(q config.Queue, record dedup.Record, now time.Time) string {
	where := "in " + config.WorkQueueName(q.Name) + " or " + q.Name

	if now.Before(record.BusyUntil()) {
		return where + ": in flight, or accepted as a job. Each report `working` renews the lease. " +
			"Without one, the message is claimed again after the lease and the request deadline"
	}

	return where + ". Its job is silent, but can still report. " +
		"The next claim " + describeTakeover(q) +
		". That needs a replica with a free job slot"
}

// locateWaiting says where a message of q can wait for a retry.
func locateWaiting(q config.Queue) string {
	if q.Ordering.Enabled() {
		return "unacknowledged in " + q.Name + ", held by a replica (ORDERING)"
	}
	return "in a replica, in a wait queue, or back in " + q.Name
}

// locateDead explains where a dead-lettered message is. After an unknown outcome the record is kept, so the text then
// also says how the record restricts a retry.
func locateDead(q config.Queue, record dedup.Record, now time.Time) string {
	var where, restriction string
	if q.DeadLetterMode == config.DeadLetterByReject { // a rejected message cannot carry its dead-id
		where = "rejected, or about to be: routed by " + deadLetterLocation(q) + ", or dropped if there is none"
		restriction = ". While this record exists, it is dead-lettered again if it is put back"
	} else {
		where = "in " + q.DeadLetterQueue + ", or on its way there"
		restriction = ", unless it was deleted. Only that dead letter can be retried: a duplicate becomes a dead letter too"
	}

	if now.Before(record.NotBefore) && q.DeadLetterMode != config.DeadLetterByReject {
		restriction += ". If you have retried it already, it waits until the last request's timeout has passed, and is then sent"
	}

	if record.EverUnknown {
		return where + restriction
	}
	return where + ". The record is deleted once the broker has the dead letter"
}

// deadLetterRemedy tells the operator how to get a dead letter processed.
func deadLetterRemedy(q config.Queue, messageID string, record dedup.Record, inMemory bool) string {
	var retry, discard string
	if q.DeadLetterMode == config.DeadLetterByReject {
		retry = "put it back from the queue of the dead-letter exchange"
		discard = "delete the dead letter"
		if record.EverUnknown { // the record is kept, and would dead-letter the message again
			forgetCommand := output.Command("forget", []string{q.Name, printableOr(messageID, "ID")})
			retry = fmt.Sprintf("run `%s`, then %s", forgetCommand, retry)
		}
	} else {
		// Select by the reason too, because the dead letter of a conflict has the same ID.
		reason := record.Reason.String()
		retry = "run `" + deadLetterCommand("dead-letters retry", q, messageID, reason) + "`"
		discard = "run `" + deadLetterCommand("dead-letters done", q, messageID, reason) + "`"
		if inMemory { // a command cannot record a success there
			discard = "run `" + deadLetterCommand("dead-letters discard", q, messageID, reason) + "`"
		}
	}

	if record.EverUnknown {
		return failure.CheckTheService + ". If so, " + discard + ". If not, " + retry
	}
	return "fix the cause, then " + retry
}

// Commands returns the commands that Where and ToDo can suggest. A record may come from the admin API, as plain text.
func (r RecordInfo) Commands(q config.Queue) []remedy.Text {
	commands := []remedy.Text{
		remedy.Quoted(remedy.Command("inspect", []string{q.Name})),
		remedy.Quoted(remedy.Command("forget", []string{q.Name, printableOr(r.ID, "ID")})),
	}

	for _, action := range []string{"retry", "done", "discard"} {
		line := deadLetterCommand("dead-letters "+action, q, r.ID, r.Reason)
		commands = append(commands, remedy.Quoted(remedy.Shell(line)))
	}
	return commands
}

// explainNoRecord says what the lack of a record means.
func explainNoRecord(q config.Queue) string {
	return fmt.Sprintf("Records are found only by the whole ID. A message with this ID would be processed as if it were new.\n"+
		"There is no record before the first request, after a dead letter with a known outcome (see %s), or %s after a success.",
		deadLetterLocation(q), config.ShortDuration(q.Dedup.Retention))
}

// deadLetterLocation names where the dead letters of q go, for use in a sentence.
func deadLetterLocation(q config.Queue) string {
	if q.DeadLetterMode == config.DeadLetterByReject {
		return "the dead-letter exchange of " + q.Name
	}
	return q.DeadLetterQueue
}

// deadLetterCommand returns the line of a command that acts on the dead letters with one ID and reason.
func deadLetterCommand(command string, q config.Queue, messageID, reason string) string {
	escapedID := strings.ReplaceAll(messageID, ",", `\,`) // --id takes a comma-separated list

	return output.Command(command, []string{q.Name}, "--id", printableOr(escapedID, "ID"), "--reason", reason)
}

// printableOr returns text, or the placeholder if text is not printable: a command's argument cannot hold every byte.
func printableOr(text, placeholder string) string {
	if strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) }) {
		return placeholder
	}
	return text
}
