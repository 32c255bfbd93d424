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
	"rabbitonce/proxy/admin/adminclient"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/output"
	"rabbitonce/proxy/output/remedy"
	"rabbitonce/proxy/status"
)

const processSubject = findingSubject("process")

// checkProcess reports what only a running process knows, such as a pause or messages that the service rejects.
func checkProcess(ctx context.Context, process adminclient.Process, cfg *config.Config) (findings []finding) {
	timeout := timeForOneQueue(ctx)

	var notConsumed, tooSlow []string
	for asked, queue := range cfg.QueueNames {
		state, err := fetchQueueState(ctx, process, timeout, queue)

		switch {
		case err == nil:
			findings = append(findings, judgeQueueState(queue, state)...)
		case adminclient.IsNotFound(err):
			notConsumed = append(notConsumed, queue)
		case errors.Is(err, syscall.ECONNREFUSED):
			return append(findings, processSubject.info("not running yet, or on another host or ADMIN_ADDR"))
		case isTimedOut(ctx):
			leftOut := len(tooSlow) + len(cfg.QueueNames) - asked
			return append(findings, warnOfTimeout(ctx, processSubject, fmt.Sprintf("%d of %d queue(s) not checked", leftOut, len(cfg.QueueNames))))
		case errors.Is(err, adminclient.ErrNotDone):
			tooSlow = append(tooSlow, queue)
		default: // such as a wrong token, which every queue would meet
			return append(findings, processSubject.info("not checked: %v", err))
		}
	}

	if len(notConsumed) > 0 { // as before a rollout that adds them
		findings = append(findings, processSubject.info("the running process does not consume %s", strings.Join(notConsumed, ", ")))
	}
	if len(tooSlow) > 0 {
		message := fmt.Sprintf("%d of %d queue(s) not checked: no answer within %v for %s",
			len(tooSlow), len(cfg.QueueNames), timeout, strings.Join(tooSlow, ", "))
		findings = append(findings, processSubject.warn(message, longerTimeoutRemedy))
	}
	return findings
}

// timeForOneQueue returns a share of the time of ctx, so that one slow answer leaves time for the other queues.
func timeForOneQueue(ctx context.Context) time.Duration {
	const (
		shortest = 2 * time.Second
		shares   = 5
	)

	deadline, _ := ctx.Deadline()
	return max(shortest, (time.Until(deadline) / shares).Round(time.Second))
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
			advice := notice.RemedyFor(queue)
			if notice.Page != "" && strings.HasSuffix(advice.String(), ".") { // nothing may follow a command that ends the remedy
				advice += remedy.Prose(" See " + notice.Page)
			}

			warning := subject.warn(describeNotice(notice), noRemedy).advise(advice)
			if cannotBind(notice) {
				warning = subject.fail(describeNotice(notice), noRemedy).advise(advice)
			}
			warning.headline = remedy.Prose(notice.What)
			warning.quotesProcess = notice.Said != ""
			findings = append(findings, warning)
		} else {
			findings = append(findings, subject.info("%s. %s", describeNotice(notice), notice.RemedyFor(queue)))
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

	problem := strings.TrimPrefix(n.What, status.WaitingPrefix)
	detail := strings.TrimPrefix(n.Said, problem+": ")
	return n.What + " (" + output.OneLine(detail) + ")"
}

// cannotBind reports whether the process has tried a binding in vain. No probe shows some causes, such as a topic permission.
func cannotBind(n status.Notice) bool { return n.Name == "bindings" && n.Said != "" }

// needsAttention reports whether a notice describes a problem, rather than being information.
func needsAttention(n status.Notice) bool {
	return !n.Informational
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

	conn, disconnect, err := broker.DialForTask(ctx, broker.New(cfg), forChecking)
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
	const noTimeout = 0 // ctx has a deadline

	for _, queue := range queues {
		state, err := fetchQueueState(ctx, process, noTimeout, queue)
		if err == nil && state.Consuming {
			return true
		}
	}
	return false
}

// fetchQueueState asks the admin API of the running process for the state of a queue.
func fetchQueueState(
	ctx context.Context, process adminclient.Process, timeout time.Duration, queue string,
) (state admin.FailuresAnswer, err error) {
	err = process.Call(ctx, timeout, http.MethodGet, adminclient.QueuePath(queue)+"/messages", nil, &state)
	return state, err
}
