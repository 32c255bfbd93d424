package status

import (
	"cmp"
	"encoding/json"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/output"
	"rabbitonce/proxy/output/remedy"
)

// The conditions in this file are dependencies that are down.

// forwardingWithoutStore returns a notice if the store is down and the queue is configured to continue without it.
func forwardingWithoutStore(s *Snapshot) *Notice {
	if s.Store.Up || s.Store.Pending() || !s.GoesOnWithoutStore {
		return nil
	}
	return s.Store.ifDown(Notice{
		What:      "the store (" + s.StoreName() + ") does not answer, and the queue continues without it",
		Meanwhile: "Messages are sent without a check for duplicates, so the service may get the same message twice.",
		Remedy: "Bring the store back, or correct " + remedy.Prose(s.storeSetting()) +
			". The queue continues because of DEDUP_ON_STORE_DOWN=forward or DEDUP_MODE=observe.",
	})
}

func (s *Snapshot) queueIsMissing() bool { return s.Consumer.Why == broker.EndQueueMissing.String() }

// consumerDown returns a notice if the queue has no consumer, unless another condition already explains that.
// A missing queue is always reported.
func consumerDown(s *Snapshot) *Notice {
	if s.Consumer.Up {
		return nil
	}

	if !s.queueIsMissing() {
		if s.consumerIsHeldBack() {
			return nil
		}
		if s.Consumer.Pending() { // no answer since the start
			return s.Consumer.pendingNotice("the broker", "RABBITMQ_URL")
		}
	}

	const defaultMeanwhile = "Messages wait in the queue. " +
		"rabbitonce keeps retrying every few seconds, on all hosts of RABBITMQ_URL."

	reason := broker.DescribeEndReason(s.Consumer.Why)
	notice := Notice{
		What:      reason.What,
		Meanwhile: cmp.Or(reason.Meanwhile, defaultMeanwhile),
		Remedy:    reason.Remedy,
	}
	if s.queueIsMissing() {
		notice.Command = createQueueCommand(s)
	}
	return s.Consumer.ifDown(notice)
}

// consumerIsHeldBack reports whether rabbitonce itself keeps the queue from being consumed.
func (s *Snapshot) consumerIsHeldBack() bool {
	if len(s.Paused) > 0 {
		return true
	}

	// The broker is not at fault if the consumer has never started, or was stopped for a hold.
	noBrokerFailure := s.Consumer.Pending() || s.Consumer.Why == broker.EndServiceDown.String()
	return noBrokerFailure && s.isHeld()
}

// createQueueCommand returns a shell command that creates the queue by importing a definition. Unlike rabbitmqadmin,
// an import needs no plugin or login and has the same syntax in all versions.
func createQueueCommand(s *Snapshot) string {
	arguments := map[string]any{"x-queue-type": "quorum"}
	if s.Ordered {
		arguments["x-single-active-consumer"] = true
	}

	queue := map[string]any{
		"vhost":       s.Vhost,
		"name":        s.Name,
		"durable":     true,
		"auto_delete": false,
		"arguments":   arguments,
	}
	definitions, _ := json.Marshal(map[string]any{"queues": []any{queue}}) // cannot fail for these types

	// Use a file that the broker's user can read: on RabbitMQ 4.0.5, an import from standard input hangs.
	return "f=$(mktemp) && printf %s " + output.ShellQuote(string(definitions)) +
		` >"$f" && chmod a+r "$f" && rabbitmqctl import_definitions "$f" && rm "$f"`
}

// memoryShort returns a notice if a large message waits for memory.
func memoryShort(s *Snapshot) *Notice {
	if s.Memory == nil {
		return nil
	}

	otherMessages := "Smaller messages are processed until too many large ones wait."
	if s.Ordered {
		otherMessages = "Because of ORDERING, the messages behind it wait too."
	}

	return s.Memory.ifDown(Notice{
		What:      "a large message waits for memory",
		Meanwhile: "It stays in its queue and is fetched again when there is room. " + otherMessages,
		Remedy: "The error names the queues that hold the memory: check what their messages wait for. " +
			"If this lasts or recurs, raise the memory limit and GOMEMLIMIT.",
	})
}

// alarmHoldsRetries returns a notice if failed messages cannot leave this process because of the broker's alarm.
func alarmHoldsRetries(s *Snapshot) *Notice {
	holdsRetries := s.Waiting > 0 && (s.Retrying > 0 || !s.WaitQueues.Up)
	if s.BrokerAlarm == "" || !holdsRetries || s.Ordered { // an ordered queue uses no wait queues
		return nil
	}

	return &Notice{
		What:      "the broker's memory or disk alarm holds the retries",
		Meanwhile: "Retries cannot move to their wait queues. When they fill the prefetch, no other message is processed.",
		Remedy:    "Free memory or disk on the broker, or raise its limit. Do not wait for the backlog to drain.",
		Said:      s.BrokerAlarm,
	}
}

// deadLetterPublishingDown returns a notice if the broker does not accept dead letters.
func deadLetterPublishingDown(s *Snapshot) *Notice {
	return s.DeadLetters.ifDown(Notice{
		What:      "dead letters cannot be published",
		Meanwhile: "Dead letters wait in this process or in a wait queue, and are not sent to the service again.",
		Remedy: "The broker's error names the cause: " +
			"a missing or full dead-letter queue, a permission, or an alarm (memory, disk).",
	})
}

// waitQueuePublishingDown returns a notice if the broker does not accept messages for the wait queues.
func waitQueuePublishingDown(s *Snapshot) *Notice {
	return s.WaitQueues.ifDown(Notice{
		What: "messages cannot be moved to wait queues",
		Meanwhile: "Retries wait in this process, and can fill the prefetch. " +
			"Each restart counts towards their delivery limit, at which the broker can drop them.",
		Remedy: "The broker's error names the cause: a permission, a limit, or an alarm (memory, disk).",
	})
}

// workQueueDown returns a notice if the work queue, which holds the messages of running jobs, has no consumer although
// the source queue is running.
func workQueueDown(s *Snapshot) *Notice {
	if s.Jobs == nil || s.Jobs.Consumer.Pending() {
		return nil
	}

	sourceStopped := len(s.Paused) > 0 || !s.Consumer.Up || !s.Service.Up
	if sourceStopped { // another notice explains that
		return nil
	}

	return s.Jobs.Consumer.ifDown(Notice{
		What: "the work queue is not consumed",
		Meanwhile: "Jobs run and their reports are recorded. Their retries and dead letters can be 30 minutes late. " +
			"Nothing is lost.",
		Remedy: "The broker's error names the cause: a permission, or a queue of that name with other arguments. " +
			"Run `rabbitonce check`.",
	})
}

// ifDown returns nil if the dependency is up. Otherwise it returns the notice, with the outage's start and error.
func (d Dependency) ifDown(notice Notice) *Notice {
	if d.Up {
		return nil
	}

	notice.Since = d.Since
	isResuming := d.Why == broker.EndPausedByOperator.String() || d.Why == broker.EndServiceDown.String()
	notice.expected = d.Pending() || isResuming

	hasError := !d.Pending() // a dependency that has not answered yet has none
	if hasError {
		notice.Said = d.Problem
	}
	return new(notice) // a copy, so that a dependency that is up allocates nothing
}

// pendingNotice returns the notice for a dependency that has not answered since the start.
// setting is the variable that holds the dependency's address.
func (d Dependency) pendingNotice(name, setting string) *Notice {
	return d.ifDown(Notice{
		What:      name + " has not answered yet",
		Meanwhile: "Consuming starts as soon as it answers.",
		Remedy:    remedy.Sprintf("Nothing, if the process has just started. Otherwise check %s and %s.", name, setting),
		Page:      "3-run/troubleshooting.md#nothing-arrives",
	})
}
