package status

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"rabbitonce/proxy/broker/policy"
	"rabbitonce/proxy/output"
	"rabbitonce/proxy/output/remedy"
	"rabbitonce/proxy/status/drops"
)

// This file says what a queue's TTL or length limit does to the messages that wait. Package drops finds the stops that
// may have cost some.

// brokerMayHaveDropped returns a notice during a stop that may have cost messages, and for a while after it.
func brokerMayHaveDropped(s *Snapshot) *Notice {
	const shownFor = 15 * time.Minute

	found := s.Drops.Latest
	if found == nil || time.Since(found.Until) > shownFor {
		return nil
	}

	retention := found.Retention
	var effects []string
	var advice remedy.Text

	if found.Expired || retention.DropsWhenFull() {
		effects = append(effects, "The service does not get a message that the broker has dropped. "+fateOfDropped(retention))
		advice += s.adviseRecovering(found) + " "
	}
	if found.Filled && !retention.DropsWhenFull() {
		effects = append(effects, "The full queue refused new messages. They are lost, unless their publishers use confirms and resend.")
		advice += "Look for refusals (nacks) in the publishers' logs, and have those messages published again. "
	}

	return &Notice{
		What:      "the broker may have dropped messages",
		Meanwhile: strings.Join(effects, " ") + " This warning ends 15 minutes after the stop.",
		Remedy:    advice + "If this loss is intended, do nothing.",
		Said:      describeStop(found),
	}
}

func describeStop(found *drops.Finding) string {
	var causes []string
	if found.Expired {
		causes = append(causes, "outlasted its TTL of "+formatTTL(*found.Retention.TTL))
	}
	if found.Filled {
		causes = append(causes, "filled it to its limit of "+output.Plural(*found.Retention.Length, "message"))
	}

	return fmt.Sprintf("the queue was stopped from %s to %s, which %s", Clock(found.Began), Clock(found.Until), strings.Join(causes, " and "))
}

// adviseRecovering says how to get back the messages that the broker has dropped.
func (s *Snapshot) adviseRecovering(found *drops.Finding) remedy.Text {
	r := found.Retention

	switch r.Kept {
	case policy.No:
		return "When the queue is consumed again, " + adviseResending(found)
	case policy.Unknown:
		search := "Look for a policy with a dead-letter exchange: " + s.rabbitmqctl("list_policies")
		if r.ArgumentsUnread {
			search = "Look for a dead-letter exchange: " + s.rabbitmqctl("list_queues name arguments policy") +
				", and " + s.rabbitmqctl("list_policies")
		}

		return search + ". If the queue has one, run " + redriveDropped(found, "NAME") + " with the name of the queue behind it." +
			" If the queue has none, " + adviseResending(found)
	}

	if len(r.KeptIn) == 1 {
		return "When the queue is consumed again, run " + redriveDropped(found, r.KeptIn[0]) + "."
	}

	// The dead-letter queue is bound beside the team's queue, for retried messages.
	if own := slices.Index(r.KeptIn, s.DeadLetterQueue); own >= 0 && len(r.KeptIn) == 2 {
		return "When the queue is consumed again, run " + redriveDropped(found, r.KeptIn[1-own]) +
			" and " + redriveDropped(found, r.KeptIn[own]) + "."
	}

	return remedy.Sprintf("Find the queue that is bound to the exchange %q: ", r.Exchange) +
		s.rabbitmqctl("list_bindings") + ". " +
		"When the stop is over, run " + redriveDropped(found, "NAME") + " with that queue's name."
}

// adviseResending says what to do about messages that no exchange has kept. It continues a sentence. It asks only for
// those that the service lacks, because the store may have no record of the others.
func adviseResending(found *drops.Finding) remedy.Text {
	const resend = "have the publishers resend what the service lacks, with the same IDs and bodies. "

	if found.PublishedSince.IsZero() {
		return resend + "The queue had a backlog of unknown age, so lost messages can be much older than the stop."
	}

	since := found.PublishedSince.Truncate(time.Minute).UTC().Format(time.RFC3339)
	return remedy.Sprintf(resend+"Check all messages since %s.", since)
}

// redriveDropped selects by reason, because the same queue can hold rejected messages whose work may be done. It selects
// by time, because a TTL is often meant to drop stale messages.
func redriveDropped(found *drops.Finding, from string) remedy.Text {
	const margin = time.Minute // a stop is noticed late, and the broker has a clock of its own

	r := found.Retention
	line := "rabbitonce redrive QUEUE --from " + output.ShellQuote(from)
	if r.TTL != nil {
		line += " --reason broker-expired"
	}
	if r.DropsWhenFull() {
		line += " --reason broker-maxlen"
	}
	line += " --since " + found.Began.Add(-margin).UTC().Format(time.RFC3339)

	return remedy.Shell(line)
}

// describeRetention returns the sentences that end a notice under which messages wait, each after a space.
// It returns "" for a queue without a known TTL or length limit.
func describeRetention(r policy.Retention) (text string) {
	if r.TTL != nil {
		text += " The queue has a TTL of " + formatTTL(*r.TTL) + ": the broker drops a message that waits for longer."
	}

	var limits []string
	if r.Length != nil {
		limits = append(limits, output.Plural(*r.Length, "message"))
	}
	if r.Bytes != nil {
		limits = append(limits, output.Plural(*r.Bytes, "byte"))
	}

	if r.HasLengthLimit() {
		overflow := "drops the oldest message"
		if r.RefusesWhenFull {
			overflow = "refuses new messages"
		}
		if r.DropsRefused {
			overflow += " and drops them"
		}
		text += " The queue has a limit of " + strings.Join(limits, " and ") + ": when it is full, the broker " + overflow + "."
	}

	if r.Drops() {
		text += " " + fateOfDropped(r)
	}
	return text
}

func fateOfDropped(r policy.Retention) string {
	switch {
	case r.Kept == policy.Yes:
		return "Dropped messages go to the queue's dead-letter exchange."
	case r.Kept == policy.No:
		return "Dropped messages are lost, because no dead-letter exchange keeps them."
	case r.ArgumentsUnread:
		return "Dropped messages are lost, unless the queue has a dead-letter exchange."
	default:
		return "Dropped messages are lost, unless a policy gives the queue a dead-letter exchange."
	}
}

func formatTTL(ttl time.Duration) string {
	if ttl < time.Second {
		return fmt.Sprintf("%d ms", ttl.Milliseconds())
	}
	return output.Duration(ttl)
}
