package console

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"rabbitonce/proxy/admin/adminclient"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/deadletters"
	"rabbitonce/proxy/deadletters/reader"
	"rabbitonce/proxy/output"
	"rabbitonce/proxy/status"
)

// queuesPage is the first page. It lists all queues with the number of their dead letters, and the waiting retries.
type queuesPage struct {
	depths            []queueDepth // largest first
	total             int
	incomplete        bool           // some dead letters could not be counted
	sourceQueueCounts map[string]int // for each dead-letter queue, how many source queues use it
	retries           retriesSection
	statusPage        string // the URL, or "" if it is unknown
}

// queueDepth is the length of one queue's dead-letter queue.
type queueDepth struct {
	queue          *queue
	waiting        int
	hasOtherReader bool // which may hold dead letters that are not counted
	err            error
}

// showQueues shows the first page.
func (c *Console) showQueues(w http.ResponseWriter, r *http.Request) error {
	return c.readAndShow(w, r, "Counting dead letters", c.countDeadLetters)
}

// countDeadLetters asks the broker for the length of each dead-letter queue and wait queue, without reading any message.
func (c *Console) countDeadLetters(ctx context.Context, onProgress deadletters.ProgressFunc) (view, error) {
	page := &queuesPage{sourceQueueCounts: map[string]int{}, statusPage: adminclient.StatusPageURL(c.cfg.HealthAddr)}

	for i, q := range c.queues {
		depth := queueDepth{queue: q, err: q.openErr}
		if q.openErr == nil {
			depth.waiting, depth.hasOtherReader, depth.err = q.deadLetters.Depth(ctx)
			if affectsAllQueues(ctx, depth.err) {
				return nil, errors.Join(depth.err, ctx.Err())
			}
		}

		page.depths = append(page.depths, depth)
		onProgress(deadletters.Progress{Read: i + 1, Total: len(c.queues)})
	}

	slices.SortStableFunc(page.depths, func(a, b queueDepth) int { return cmp.Compare(b.waiting, a.waiting) })
	page.computeTotals()

	var err error
	page.retries, err = c.countRetries(ctx)
	return page.screen, err
}

// affectsAllQueues reports whether err, the result of reading one queue, makes it pointless to read the others.
// Only a missing permission or a missing queue is specific to one queue.
func affectsAllQueues(ctx context.Context, err error) bool {
	if ctx.Err() != nil {
		return true
	}
	if err == nil {
		return false
	}

	reason := broker.EndReasonOf(err)
	return reason != broker.EndPermission && reason != broker.EndQueueMissing
}

// computeTotals adds up the dead letters of all queues, and notes whether some could not be counted.
func (p *queuesPage) computeTotals() {
	for _, depth := range p.depths {
		if depth.err != nil || depth.hasOtherReader {
			p.incomplete = true
		}
		if depth.err != nil {
			continue
		}

		name := depth.queue.deadLetters.DeadLetterQueue()
		p.sourceQueueCounts[name]++
		if p.sourceQueueCounts[name] == 1 { // count a shared dead-letter queue once
			p.total += depth.waiting
		}
	}
}

func (p *queuesPage) screen(*actionResult) screen {
	icon, title, subtitle := p.headline()

	return screen{
		title: title,
		body: g.Group{
			heading(icon, title, g.Text(subtitle)),
			g.Group(p.retries.holds),
			h.Ul(h.Class("rows"), g.Map(p.depths, p.row)),
			p.retries.node(),
			g.If(p.statusPage != "", statusPageNote(p.statusPage)),
		},
	}
}

// headline says how many dead letters are waiting in all queues.
func (p *queuesPage) headline() (icon mark, title, subtitle string) {
	switch {
	case p.total > 0:
		return markWarning, waitingText(p.total), "Open a queue to see them by cause."
	case p.incomplete:
		return markWarning, "Not all dead letters could be counted", "The list says why."
	case len(p.retries.holds) > 0:
		return markWarning, "No dead letters, but messages are held", "What you have retried may still wait."
	case p.retries.total > 0:
		return markInfo, "No dead letters are waiting", "Still waiting for a retry: " + output.Plural(p.retries.total, "message") + "."
	default:
		return markOK, "No dead letters are waiting", "Search for a message ID to see what became of it."
	}
}

func waitingText(count int) string {
	return status.WithDeadLetterCount(status.DeadLettersWait, count)
}

// row shows one queue with the number of its dead letters.
func (p *queuesPage) row(depth queueDepth) g.Node {
	if depth.err != nil {
		return failedQueueRow(depth.queue.Name, depth.err)
	}

	deadLetterQueue := depth.queue.deadLetters.DeadLetterQueue()
	caption := deadLetterQueue
	if p.sourceQueueCounts[deadLetterQueue] > 1 {
		caption += ", counted for all queues that share it"
	}

	rowMark := markOK
	count := "none"
	if depth.waiting > 0 || depth.hasOtherReader {
		rowMark = markWarning
		count = output.Number(depth.waiting)
	}
	if depth.hasOtherReader {
		count += " or more"
		caption += ": " + reader.HeldNotice
	}

	return h.Li(h.Class("linked"),
		rowMark.icon(),
		h.Div(h.Class("who"), depth.queue.link(), h.Small(g.Text(caption))),
		h.Span(h.Class("count "+rowMark.class), g.Text(count)),
	)
}

// failedQueueRow shows why the messages of a queue could not be counted.
func failedQueueRow(name string, err error) g.Node {
	return h.Li(
		markStopped.icon(),
		h.Div(h.Class("who"),
			h.Span(h.Class("name"), g.Text(name)),
			h.Small(g.Text(output.Sentence(err.Error()))),
		),
	)
}

func statusPageNote(url string) g.Node {
	return h.P(h.Class("aside"),
		g.Text("A running replica shows what it is doing on its status page: "),
		h.A(h.Href(url), h.Rel("noreferrer"), g.Text(url)),
	)
}
