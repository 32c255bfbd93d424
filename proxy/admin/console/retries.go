package console

import (
	"context"
	"fmt"
	"net/http"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"rabbitonce/proxy/admin/retrynow"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/deadletters"
	"rabbitonce/proxy/output"
	"rabbitonce/proxy/pipeline/replicas"
)

// maxHoldsShown keeps the first page short when one cause holds all queues.
const maxHoldsShown = 3

// retriesSection is the part of the first page that shows the waiting retries.
type retriesSection struct {
	queues   []queueRetries // only those that have retries, or may have
	canRetry bool           // the console has a store
	total    int            // of the retries that were counted
	holds    []g.Node       // why messages wait, for the first few queues that are held
}

type queueRetries struct {
	*queue
	retrynow.Waiting
	recent recentRetries
}

// countRetries asks the broker for the lengths of the wait queues, without reading any message.
func (c *Console) countRetries(ctx context.Context) (retriesSection, error) {
	queues := make([]*config.Queue, len(c.queues))
	for i, q := range c.queues {
		queues[i] = &q.Queue
	}

	counts, err := retrynow.CountWaiting(ctx, c.cfg, queues)
	if err != nil {
		return retriesSection{}, err
	}

	const anyID = ""
	recent := c.readRecentRetries(ctx, c.queues, anyID)

	section := retriesSection{canRetry: c.store != nil}
	for i, waiting := range counts {
		section.total += waiting.Count
		if hold := recent[c.queues[i]].hold; hold != nil && len(section.holds) < maxHoldsShown {
			section.holds = append(section.holds, hold)
		}

		if waiting.Count > 0 || waiting.Err != nil || queues[i].Ordering.Enabled() {
			section.queues = append(section.queues, queueRetries{queue: c.queues[i], Waiting: waiting, recent: recent[c.queues[i]]})
		}
	}
	return section, nil
}

// node returns nil if no retry waits.
func (s retriesSection) node() g.Node {
	if len(s.queues) == 0 {
		return nil
	}

	var rows g.Group
	listsSome := false
	for _, q := range s.queues {
		rows = append(rows, s.row(q), q.recent.rows())
		listsSome = listsSome || len(q.recent.messages) > 0
	}

	return h.Section(
		h.H2(h.Class("list"), g.Text("Waiting retries")),
		h.Ul(h.Class("rows"), rows),
		g.If(listsSome, sideNote(recentRetriesNote)),
		g.If(!listsSome, sideNote("To see their IDs, run the console beside a replica that has tried them.")),
		sideNote("After a repair, “Retry now” ends these waits and the brake's pause, on all replicas. "+
			"Each retry uses an attempt. The wait after a Retry-After or an unknown outcome stays."),
	)
}

// row shows how many retries of one queue wait, and how to bring them forward.
func (s retriesSection) row(q queueRetries) g.Node {
	if q.Err != nil {
		return failedQueueRow(q.Name, q.Err)
	}

	caption := output.Plural(q.Count, "message") + " in wait queues"
	if q.Ordering.Enabled() {
		caption = "not counted: with ORDERING, retries wait inside the replica"
	}

	offer := h.Code(g.Text(replicas.RetryNowCommand(q.Name).WithEnvFile(q.envFile).String()))
	if s.canRetry {
		offer = h.Form(h.Method("post"), h.Action("retry-now"),
			hiddenFields("queue", q.Name),
			pageField(),
			h.Button(h.Aria("label", "Retry now: "+q.Name), g.Text("Retry now")),
		)
	}

	return h.Li(
		markInfo.icon(),
		h.Div(h.Class("who"), h.Span(h.Class("name"), g.Text(q.Name)), h.Small(g.Text(caption))),
		offer,
	)
}

// startRetryNow brings the retries of a queue forward. That needs no dead-letter queue.
func (c *Console) startRetryNow(w http.ResponseWriter, r *http.Request) error {
	q, err := c.requestedQueue(r)
	if q == nil {
		return err
	}
	if c.store == nil {
		return output.Usagef("only the running process has the records: run %s", replicas.RetryNowCommand(q.Name))
	}

	run := func(ctx context.Context, onProgress deadletters.ProgressFunc) *actionResult {
		return c.retryNow(ctx, q, onProgress)
	}
	return c.startAction(w, r, "Bringing the retries of "+q.Name+" forward", run)
}

func (c *Console) retryNow(ctx context.Context, q *queue, onProgress deadletters.ProgressFunc) *actionResult {
	options := retrynow.Options{
		Progress: func(read, total int) { onProgress(deadletters.Progress{Read: read, Total: total}) },
	}

	report, err := retrynow.Run(ctx, c.cfg, &q.Queue, c.store, options)
	if report == nil {
		return &actionResult{title: "No retry was brought forward", err: err, nextURL: firstPageURL}
	}

	notes := report.Details()
	for _, note := range report.Notes {
		notes = append(notes, note.WithEnvFile(q.envFile).String())
	}

	return &actionResult{
		title:   fmt.Sprintf("%s: %s", q.Name, report.Headline()),
		notes:   notes,
		err:     err,
		nextURL: firstPageURL,
	}
}
