package check

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"time"

	"rabbitonce/proxy/admin"
	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/status"
)

// checkProcess reports what only a running process knows, such as a pause or messages that the service rejects.
func checkProcess(ctx context.Context, environ []string, cfg *config.Config) (all []finding) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second) // short, because the process need not be running
	defer cancel()
	for _, name := range cfg.QueueNames {
		state, err := askProcess(ctx, environ, name)
		if err != nil {
			return append(all, about("process").info("not checked: %v", err))
		}
		subject := about("process of " + name)
		if state.DeadLettersWaiting != nil { // checkDeadLetterQueue reports them
			state.Notices = slices.DeleteFunc(state.Notices, func(n status.Notice) bool { return n.Name == status.ConditionDeadLetters })
		}
		if !slices.ContainsFunc(state.Notices, needsAttention) {
			all = append(all, subject.ok("consumes the queue"))
		}
		for _, loss := range state.Losses {
			all = append(all, subject.warn(loss, ""))
		}
		for _, n := range state.Notices {
			if needsAttention(n) {
				all = append(all, subject.warn(describeNotice(n), n.RemedyFor(name)))
			} else {
				all = append(all, subject.info("%s. %s", describeNotice(n), n.RemedyFor(name)))
			}
		}
	}
	return all
}

// describeNotice returns a notice's headline and its error in one line. Some errors begin with the headline, which is not repeated.
func describeNotice(n status.Notice) string {
	if n.Said == "" {
		return n.What
	}

	problem := strings.TrimPrefix(n.What, "waiting: ")
	detail := strings.TrimPrefix(n.Said, problem+": ")
	return n.What + " (" + answer.OneLine(detail) + ")"
}

// needsAttention is false for a notice about what the user has chosen.
func needsAttention(n status.Notice) bool { return n.Name != status.ConditionMissingIDChosen }

// checkConsumers fails for each queue that the running process believes it consumes, while the broker knows of no consumer.
func checkConsumers(ctx context.Context, environ []string, cfg *config.Config) (all []finding) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	consuming := func(queue string) bool {
		state, err := askProcess(ctx, environ, queue)
		return err == nil && state.Consuming
	}
	if !slices.ContainsFunc(cfg.QueueNames, consuming) {
		return nil
	}
	conn, disconnect, err := dial(ctx, broker.New(cfg))
	if err != nil {
		return nil // checkBroker reports that
	}
	defer disconnect()
	unconsumed := func(queue string) bool {
		_, consumers, err := broker.CountQueue(conn, queue, broker.AccessRead)
		return err == nil && consumers == 0
	}
	for _, queue := range cfg.QueueNames {
		if unconsumed(queue) && consuming(queue) && unconsumed(queue) { // twice, because a session may just be starting or ending
			all = append(all, about("process of "+queue).fail("the process reports a consumer, but the broker has none on this queue",
				"the process starts a new one within 30 seconds once messages wait. If this persists, check the broker's nodes and restart it"))
		}
	}
	return all
}

func askProcess(ctx context.Context, environ []string, queue string) (state admin.FailuresAnswer, err error) {
	err = admin.Call(ctx, environ, 0, http.MethodGet, admin.QueuePath(queue)+"/messages", nil, &state)
	return state, err
}
