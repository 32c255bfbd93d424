package console

import (
	"context"
	"slices"
	"strings"
	"time"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"rabbitonce/proxy/output"
	"rabbitonce/proxy/status"
)

// maxRetriesShown is how many waiting retries of one queue a page lists.
const maxRetriesShown = 10

const recentRetriesNote = "The list has the retries among the last 100 failures of the replica at ADMIN_ADDR."

// recentRetries are the messages of one queue that the running process has put off, latest first. The wait queues
// cannot be listed instead, because reading a message there can delay its retry.
type recentRetries struct {
	queue    *queue
	messages []status.RecentFailure
	hold     g.Node // why messages wait in the queue; may be nil
}

// readRecentRetries returns the retries whose ID contains text. It returns none if no process answers.
func (c *Console) readRecentRetries(ctx context.Context, queues []*queue, text string) map[*queue]recentRetries {
	isOther := func(failed status.RecentFailure) bool {
		isDeadLetter := failed.Next == nil
		return isDeadLetter || !strings.Contains(strings.ToLower(failed.ID), strings.ToLower(text))
	}

	retries := map[*queue]recentRetries{}
	for _, q := range queues {
		state, answered := c.askReplica(ctx, q)
		if !answered { // the other queues would each wait for the same failure
			break
		}
		retries[q] = recentRetries{queue: q, messages: slices.DeleteFunc(state.Messages, isOther), hold: c.holdNotice(q, state)}
	}
	return retries
}

// searchSection shows the retries that a search has found. It is nil if there are none.
func (r recentRetries) searchSection() g.Node {
	if len(r.messages) == 0 {
		return nil
	}

	return g.Group{
		h.H2(h.Class("list"), g.Text("Waiting for a retry")),
		h.Ul(h.Class("rows"), r.rows()),
		sideNote(recentRetriesNote),
	}
}

// rows shows the latest retries. Each links to the search for its ID, which shows its record.
func (r recentRetries) rows() (rows g.Group) {
	for _, failed := range r.messages[:min(len(r.messages), maxRetriesShown)] {
		next := "is due"
		if wait := time.Until(*failed.Next); wait > 0 {
			next = "in " + output.Duration(wait)
		}

		cause := failed.Why
		if failed.Response != "" {
			cause += ": " + failed.Response
		}

		rows = append(rows, h.Li(h.Class("retry"),
			h.Div(h.Class("who"),
				h.A(h.Class("name"), h.Href(withQuery(r.queue.listURL(), "text", failed.ID)), g.Text(output.DisplayID(failed.ID))),
				h.Small(g.Text(cause)),
			),
			h.Small(g.Text("retry "+next)),
		))
	}

	if more := len(r.messages) - maxRetriesShown; more > 0 {
		rows = append(rows, h.Li(h.Class("retry"), h.Small(g.Textf("and %d more: search for an ID", more))))
	}
	return rows
}
