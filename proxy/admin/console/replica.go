package console

import (
	"context"
	"net/http"
	"slices"
	"time"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"rabbitonce/proxy/admin/adminclient"
	"rabbitonce/proxy/output"
	"rabbitonce/proxy/status"
)

// replicaState is what the replica at ADMIN_ADDR says about one queue.
type replicaState struct {
	Messages []status.RecentFailure
	Notices  []status.Notice
}

// askReplica reports false if no replica answers, which the console does not need.
func (c *Console) askReplica(ctx context.Context, q *queue) (state replicaState, answered bool) {
	const timeout = 2 * time.Second

	if c.process == nil {
		return state, false
	}

	err := c.process.Call(ctx, timeout, http.MethodGet, adminclient.QueuePath(q.Name)+"/messages", nil, &state)
	return state, err == nil
}

// readHold says why a message that is sent to q may wait there, as behind the brake. It is nil if no reason is known.
func (c *Console) readHold(ctx context.Context, q *queue) g.Node {
	state, _ := c.askReplica(ctx, q)
	return c.holdNotice(q, state)
}

func (c *Console) holdNotice(q *queue, state replicaState) g.Node {
	index := slices.IndexFunc(state.Notices, status.Notice.HoldsMessages)
	if index < 0 {
		return nil
	}

	statusPage := adminclient.StatusPageURL(c.cfg.HealthAddr)
	text := output.Sentence(state.Notices[index].What) + " What you retry or correct joins the end of " + q.Name + ", and may wait there."
	return noticeWithButton(text, g.If(statusPage != "", button(statusPage, "Status page", h.Rel("noreferrer"))))
}
