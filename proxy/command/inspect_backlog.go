package command

import (
	"context"
	"time"

	"rabbitonce/proxy/pipeline/replicas"
	"rabbitonce/proxy/records/inspect"
)

// backlogFindings say where a message can be that no replica has claimed. A count is nil if it is unknown.
type backlogFindings struct {
	Ready          *int `json:"messages_ready,omitempty"`
	OtherConsumers *int `json:"other_consumers,omitempty"`
}

// findBacklog counts the ready messages and the other consumers. They only add to the answer, so a failure leaves them out.
func findBacklog(ctx context.Context, c *invocation, query *inspect.Query) backlogFindings {
	const timeout = 8 * time.Second // another consumer takes 4 seconds to confirm
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	if query.Store == nil { // only the running process has the list of replicas
		state, err := c.askReplica(ctx, query.Queue.Name, timeout)
		if err != nil {
			return backlogFindings{}
		}
		return backlogFindings{Ready: state.Ready, OtherConsumers: &state.Backlog.OtherConsumers}
	}

	cfg, queue, err := c.loadQueue()
	if err != nil {
		return backlogFindings{}
	}

	report, err := replicas.NewOperator(cfg, &queue, query.Store, nil).ListWithStandbys(ctx)
	if err != nil {
		return backlogFindings{}
	}
	return backlogFindings{Ready: report.Ready, OtherConsumers: report.OtherConsumers}
}

func printBacklogFindings(c *invocation, found backlogFindings) {
	if found.Ready == nil {
		return
	}

	if *found.Ready > 0 {
		c.printf("The message may still be queued: %d message(s) are ready in the broker.\n", *found.Ready)
	} else {
		c.printf("The queue has no ready message in the broker.\n")
	}

	if others := found.OtherConsumers; others != nil && *others > 0 {
		c.printf("Another consumer may have taken the message: %d consumer(s) of the queue are not replicas.\n", *others)
	}
}
