package check

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"syscall"
	"time"

	"rabbitonce/proxy/admin"
	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/internal/rabbit/tempconn"
	"rabbitonce/proxy/internal/tools/adminclient"
	"rabbitonce/proxy/status"
)

// checkProcess reports what only a running process knows, such as a pause or messages that the service rejects.
func checkProcess(ctx context.Context, process adminclient.Process, cfg *config.Config) (findings []finding) {
	const timeout = 2 * time.Second // short, because the process need not be running

	for checked, queue := range cfg.QueueNames {
		call, cancel := context.WithTimeout(ctx, timeout)
		state, err := fetchQueueState(call, process, queue)
		cancel()

		if errors.Is(err, syscall.ECONNREFUSED) {
			return append(findings, findingSubject("process").info("not running yet, or on another host or ADMIN_ADDR"))
		}

		isRunning := checked > 0
		if err != nil && isRunning && isTimedOut(ctx) {
			leftOut := fmt.Sprintf("%d of %d queue(s) not checked", len(cfg.QueueNames)-checked, len(cfg.QueueNames))
			return append(findings, warnOfTimeout(ctx, "process", leftOut))
		}
		if err != nil {
			return append(findings, findingSubject("process").info("not checked: %v", err))
		}
		findings = append(findings, judgeQueueState(queue, state)...)
	}
	return findings
}

// judgeQueueState turns what the running process reports about a queue into findings.
// A loss is a wait queue or dead-letter queue that has disappeared. A notice is a current condition, such as a pause.
func judgeQueueState(queue string, state admin.FailuresAnswer) (findings []finding) {
	subject := findingSubject("process of " + queue)

	notices := state.MarkedNotices()
	if state.DeadLettersWaiting != nil { // checkDeadLetterQueue already reports waiting dead letters
		isAboutDeadLetters := func(n status.Notice) bool { return n.Name == status.ConditionDeadLetters }
		notices = slices.DeleteFunc(notices, isAboutDeadLetters)
	}
	if !slices.ContainsFunc(notices, needsAttention) {
		findings = append(findings, subject.ok("consumes the queue"))
	}

	for _, text := range slices.Concat(state.Losses, state.SetupWarnings) {
		warning := subject.warn(text, noRemedy)
		warning.quotesProcess = true
		findings = append(findings, warning)
	}
	for _, notice := range notices {
		if needsAttention(notice) {
			warning := subject.warn(describeNotice(notice), noRemedy).advise(notice.AdviceFor(queue))
			if cannotBind(notice) {
				warning = subject.fail(describeNotice(notice), noRemedy).advise(notice.AdviceFor(queue))
			}
			warning.headline = notice.What
			warning.quotesProcess = notice.Said != ""
			findings = append(findings, warning)
		} else {
			findings = append(findings, subject.info("%s. %s", describeNotice(notice), notice.AdviceFor(queue)))
		}
	}
	return findings
}

// describeNotice returns a notice's headline (What) and its error text (Said) in one line. If the error text begins
// with the headline, that repetition is left out.
func describeNotice(n status.Notice) string {
	if n.Said == "" {
		return n.What
	}

	problem := strings.TrimPrefix(n.What, "waiting: ")
	detail := strings.TrimPrefix(n.Said, problem+": ")
	return n.What + " (" + answer.OneLine(detail) + ")"
}

// cannotBind reports whether the process has tried a binding in vain. No probe shows some causes, such as a topic permission.
func cannotBind(n status.Notice) bool { return n.Name == "bindings" && n.Said != "" }

// needsAttention reports whether a notice describes a problem, rather than being information.
func needsAttention(n status.Notice) bool {
	return !n.Informational && n.Name != status.ConditionMissingIDChosen // older replicas mark no notice as informational
}

// checkConsumers fails for each queue that the running process believes it consumes, while the broker knows of no
// consumer.
func checkConsumers(ctx context.Context, process adminclient.Process, cfg *config.Config) (findings []finding) {
	const timeout = 5 * time.Second
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	if !processConsumesAny(ctx, process, cfg.QueueNames...) {
		return nil
	}

	conn, disconnect, err := tempconn.Dial(ctx, broker.New(cfg), forChecking)
	if err != nil {
		return nil // checkBroker reports this error
	}
	defer disconnect()

	for _, queue := range cfg.QueueNames {
		if isConsumerLost(ctx, process, conn, queue) {
			const message = "the process reports a consumer, but the broker has none on this queue"
			const remedy = "the process starts a new one within 30 seconds once messages wait. " +
				"If this persists, check the broker's nodes, and whether RABBITMQ_URL now leads to another broker. Then restart the process"
			findings = append(findings, findingSubject("process of "+queue).fail(message, remedy))
		}
	}
	return findings
}

// isConsumerLost reports whether the running process claims to consume a queue on which the broker has no consumer.
// It asks the broker both before and after the process, because a session may just be starting or ending.
func isConsumerLost(ctx context.Context, process adminclient.Process, conn *broker.Connection, queue string) bool {
	return hasNoConsumer(conn, queue) && processConsumesAny(ctx, process, queue) && hasNoConsumer(conn, queue)
}

// hasNoConsumer reports whether the broker counts no consumer on a queue. It is false if the count fails.
func hasNoConsumer(conn *broker.Connection, queue string) bool {
	_, consumers, err := broker.CountQueue(conn, queue, broker.AccessRead)
	return err == nil && consumers == 0
}

// processConsumesAny reports whether a running process says that it consumes at least one of queues.
func processConsumesAny(ctx context.Context, process adminclient.Process, queues ...string) bool {
	for _, queue := range queues {
		state, err := fetchQueueState(ctx, process, queue)
		if err == nil && state.Consuming {
			return true
		}
	}
	return false
}

// fetchQueueState asks the admin API of the running process for the state of a queue.
func fetchQueueState(
	ctx context.Context, process adminclient.Process, queue string,
) (state admin.FailuresAnswer, err error) {
	const noTimeout = 0 // ctx has a deadline
	err = process.Call(ctx, noTimeout, http.MethodGet, admin.QueuePath(queue)+"/messages", nil, &state)
	return state, err
}
