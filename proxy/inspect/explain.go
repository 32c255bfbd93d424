package inspect

import (
	"fmt"
	"strings"
	"time"
	"unicode"

	"rabbitonce/dedup"
	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/config"
)

// locate explains where the message may be now, and what happens next.
func locate(q config.Queue, rec dedup.Record, now time.Time) string {
	switch {
	case rec.State == dedup.StateDone:
		return "acknowledged, so in no queue. Until the record expires, a duplicate is acknowledged without a request"
	case rec.State == dedup.StateDead:
		return locateDead(q, rec)
	case rec.State == dedup.StateProcessing && q.Forward.LongWork():
		return locateJob(q, rec, now)
	case rec.State == dedup.StateProcessing:
		return locateProcessing(q, rec, now)
	case now.Before(rec.NotBefore):
		return locateWaiting(q) + ". It is claimed again when it is due"
	}
	return locateWaiting(q) + ". It is due and is claimed on delivery. Otherwise, check that a replica is consuming, that the brake " +
		"is off (`" + answer.Command("inspect", []string{q.Name}) + "`), and that the message is still in one of these queues"
}

func locateProcessing(q config.Queue, rec dedup.Record, now time.Time) string {
	switch {
	case now.Before(rec.LeaseUntil):
		return "unacknowledged in " + q.Name + ": in flight in a replica, or next to be sent. The replica renews the lease. " +
			"If it was killed, the message is claimed again after the lease and the request deadline"
	case now.Before(rec.Deadline):
		return "unacknowledged in " + q.Name + ". Its replica is gone or cannot reach the store. " +
			"The request may still be in flight, so it is not retried before its deadline"
	}
	return "in " + q.Name + ". Its replica is gone. The next delivery is claimed as another attempt, flagged Delivery-Outcome-Unknown. " +
		"Otherwise, check that a replica is consuming"
}

func locateJob(q config.Queue, rec dedup.Record, now time.Time) string {
	where := "in " + config.WorkQueueName(q.Name) + " or " + q.Name
	if now.Before(rec.BusyUntil()) {
		return where + ": in flight, or accepted as a job. Each report `working` renews the lease. " +
			"Without one, the message is claimed again after the lease and the request deadline"
	}
	return where + ". Its job is silent, but can still report. The next claim applies FORWARD_ON_UNKNOWN=" + string(q.Forward.OnUnknown) +
		". Otherwise, check that a replica is consuming and has a free job slot"
}

func locateWaiting(q config.Queue) string {
	if q.Ordering.Enabled() {
		return "unacknowledged in " + q.Name + ", held by a replica (ORDERING)"
	}
	var names []string
	for _, wait := range broker.WaitQueues(&q) {
		names = append(names, wait.Queue)
	}
	return fmt.Sprintf("held unacknowledged by a replica, in a wait queue (%s), or back in %s", strings.Join(names, ", "), q.Name)
}

func locateDead(q config.Queue, rec dedup.Record) string {
	where := fmt.Sprintf("in %s with x-rabbitonce-dead-id %s, or on its way there", q.DeadLetterQueue, rec.DeadID)
	retry := ", unless it was deleted. Only that dead letter can be retried: duplicates are dead-lettered until you run `rabbitonce forget`"
	if q.DeadLetterMode == config.DeadLetterByReject { // a rejected message cannot carry its dead-id
		where = "rejected, or about to be: routed by " + deadLetterLocation(q) + ", or dropped if there is none"
		retry = ". If put back, it is dead-lettered again until you run `rabbitonce forget`"
	}
	if rec.EverUnknown {
		return where + retry
	}
	return where + ". The record is deleted once the broker has the dead letter"
}

// deadLetterRemedy explains how to get a dead letter processed. It names the reason, because a conflict has the same ID.
func deadLetterRemedy(q config.Queue, messageID string, rec dedup.Record) string {
	retry := "run `" + redriveCommand(q, messageID, "--reason", rec.Reason.String()) + "`"
	discard := "run `" + redriveCommand(q, messageID, "--reason", rec.Reason.String(), "--delete") + "`"
	if q.DeadLetterMode == config.DeadLetterByReject {
		retry, discard = "put it back from the queue of the dead-letter exchange", "delete the dead letter"
		if rec.EverUnknown {
			retry = fmt.Sprintf("run `%s`, then %s", answer.Command("forget", []string{q.Name, printableOr(messageID, "ID")}), retry)
		}
	}
	if rec.EverUnknown {
		return "check whether the service processed the message. If so, " + discard + ". If not, " + retry
	}
	return "fix the cause, then " + retry
}

func explainNoRecord(q config.Queue, messageID string) string {
	location := deadLetterLocation(q)
	if q.DeadLetterMode != config.DeadLetterByReject {
		location += "; to look there: " + redriveCommand(q, messageID, "--dry-run")
	}
	return fmt.Sprintf(`A message with this ID would be processed as if it were new. Possible reasons:
  - It was never claimed for this queue: it is still queued, another consumer has it, or its ID differs (IDs are compared byte for byte).
  - Its record expired, DEDUP_RETENTION (%s) after the last change.
  - It was dead-lettered without an unknown outcome, which deletes the record (%s).
  - Its claim was released before a request started (shutdown, service unreachable), and it is in %s.`,
		config.ShortDuration(q.Dedup.Retention), location, q.Name)
}

func deadLetterLocation(q config.Queue) string {
	if q.DeadLetterMode == config.DeadLetterByReject {
		return "the dead-letter exchange of " + q.Name
	}
	return q.DeadLetterQueue
}

func redriveCommand(q config.Queue, messageID string, options ...string) string {
	selection := []string{"--id", printableOr(strings.ReplaceAll(messageID, ",", `\,`), "ID")}
	return answer.Command("redrive", []string{q.Name}, append(selection, options...)...)
}

// printableOr returns the placeholder if text is not printable: an argument cannot hold every byte.
func printableOr(text, placeholder string) string {
	if strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) }) {
		return placeholder
	}
	return text
}
