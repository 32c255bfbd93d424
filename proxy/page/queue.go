package page

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"rabbitonce/dedup"
	"rabbitonce/proxy/internal/format"
	"rabbitonce/proxy/status"
)

// queueDetails shows one queue: a summary line that expands to its counters and settings.
func (v *view) queueDetails(q queueView) g.Node {
	inFlight := fmt.Sprintf("%d of %d requests at once (FORWARD_CONCURRENCY)", q.InFlight, q.Concurrency)
	if q.Oldest != nil {
		inFlight += ", the oldest for " + format.Duration(time.Since(*q.Oldest))
	}
	return h.Details(h.ID(fmt.Sprintf("q%d", q.index)), h.Class("queue "+q.severity.String()),
		g.If(len(v.queues) <= maxExpandedQueues, g.Attr("open")),
		h.Summary(icon(q.severity),
			h.Span(h.Class("who"), h.Span(h.Class("name"), g.Text(q.Name)), h.Span(h.Class("state"), g.Text(q.summary))),
			h.Span(h.Class("now"),
				doneFigure(q.Recent),
				figure(format.Number(q.InFlight), "in flight"),
				g.Iff(q.Jobs != nil, func() g.Node { return figure(format.Number(q.Jobs.Running), "running as jobs") }),
				figure(format.Number(q.Waiting), "waiting here"),
				g.Iff(q.Depth != nil, func() g.Node { return figure(format.Number(*q.Depth), "in RabbitMQ") }),
				g.Iff(q.DeadLettersWaiting != nil && *q.DeadLettersWaiting > 0,
					func() g.Node { return figure(format.Number(*q.DeadLettersWaiting), "dead") }))),
		countsTable(q.Name, q.Recent, q.Counts),
		deadLetterTable(q.Reasons),
		h.Dl(h.Class("facts"),
			definition("Consumer", v.upOrDown(q.Consumer)),
			definition("Service", v.upOrDown(q.Service)),
			g.Iff(q.Table != nil, func() g.Node { return definition("Table", v.tableText(q.Table)) }),
			definition("In flight", inFlight),
			g.Iff(q.Batches != nil, func() g.Node { return definition("Batches", batchesText(q.Batches)) }),
			g.Iff(q.Jobs != nil, func() g.Node { return definition("Jobs", v.jobsText(q.Jobs)) }),
			definition("Waiting here", fmt.Sprintf("%d; at most %d are held (PREFETCH)", q.Waiting, q.Prefetch)),
			definition("Dead-letter queue", cmp.Or(q.DeadLetterQueue, "chosen by the dead-letter exchange (DEADLETTER_MODE=reject)"))),
		g.Map(q.errors, errorQuote),
	)
}

func batchesText(b *status.Batches) string {
	text := fmt.Sprintf("up to %d messages a request (FORWARD_BATCH)", b.Limit)
	if b.Requests > 0 {
		text += fmt.Sprintf(", %.1f on average", float64(b.Messages)/float64(b.Requests))
	}
	if b.LoweredTo > 0 {
		text += fmt.Sprintf("; lowered to %d after failures", b.LoweredTo)
	}
	if b.Singly {
		text += "; one until the service has proved itself"
	}
	return text
}

func (v *view) jobsText(jobs *status.Jobs) string {
	text := fmt.Sprintf("%d of %d at once (FORWARD_WORK_CONCURRENCY)", jobs.Running, jobs.Limit)
	if jobs.Oldest != nil {
		text += ", the oldest for " + v.since(*jobs.Oldest)
	}
	if jobs.LastReport == nil {
		return text + "; no report yet"
	}
	return text + "; last report " + v.since(*jobs.LastReport) + " ago"
}

func (v *view) tableText(t *status.Table) string {
	return fmt.Sprintf("%s; found %s done and %s not done; %d waiting for a transaction, %d for the database",
		v.upOrDown(t.Database), format.Number(t.Done), format.Number(t.NotDone), t.AwaitTransaction, t.AwaitDatabase)
}

// doneFigure gives a count in place of a rate per minute, which would look like a wrong count during the first minute.
func doneFigure(recent status.Recent) g.Node {
	if rate := recent.Rates[status.TallyDone]; rate >= 1 {
		return figure(formatRate(rate), "done")
	}
	return figure(format.Number(recent.LastMinute[status.TallyDone]), "done in 1 min")
}

func figure(value, label string) g.Node { return h.Span(h.B(g.Text(value)), g.Text(" "+label)) }

var tallyTexts = [...]struct{ label, hint string }{
	status.TallyDone:        {"Done", "the service did the work"},
	status.TallyDuplicates:  {"Duplicates stopped", "already done, not sent again"},
	status.TallyDeferred:    {"Deferred", "the service asked for a retry"},
	status.TallyFailed:      {"Failed requests", "retried later"},
	status.TallyUnknown:     {"Unknown outcomes", "may have been processed"},
	status.TallyDeadLetters: {"Dead letters", "set aside for an operator"},
	status.TallyUnrecorded:  {"Not recorded", "done, but a duplicate would be sent"},
}

// countsTable has explicit ARIA roles because browsers drop a table's semantics when the phone layout changes its display.
func countsTable(of string, recent status.Recent, counts map[string]uint64) g.Node {
	var rows g.Group
	var zero []string
	for _, t := range status.Tallies() {
		text, total := tallyTexts[t], counts[t.String()]
		if total == 0 && t != status.TallyDone {
			zero = append(zero, strings.ToLower(text.label))
			continue
		}
		rows = append(rows, h.Tr(h.Role("row"), h.Class(t.String()),
			h.Th(h.Scope("row"), h.Role("rowheader"), g.Text(text.label), h.Small(g.Text(text.hint))),
			h.Td(h.Role("cell"), h.Class("chart"), chart(text.label, recent.Bars[t][:], recent.Known)),
			h.Td(h.Role("cell"), h.Class("figure minute"), g.Text(format.Number(recent.LastMinute[t]))),
			h.Td(h.Role("cell"), h.Class("figure total"), g.Text(format.Number(total)))))
	}
	return g.Group{
		h.Table(h.Class("tallies"), h.Role("table"), h.Caption(h.Class("sr-only"), g.Text("Counters of "+of)),
			h.THead(h.Role("rowgroup"), h.Tr(h.Role("row"), column("Outcome"), column("Last 15 minutes", h.Class("chart")),
				column("Last minute", h.Class("figure")), column("Since start", h.Class("figure")))),
			h.TBody(h.Role("rowgroup"), rows)),
		g.If(len(zero) > 0, h.P(h.Class("none"), g.Text("None since the start: "+strings.Join(zero, ", ")+"."))),
	}
}

func column(name string, attributes ...g.Node) g.Node {
	return h.Th(h.Scope("col"), h.Role("columnheader"), g.Group(attributes), g.Text(name))
}

const chartHeight = 24 // in SVG units; a bar is one unit wide

// chart draws rates as bars. All but the last known bars lie before the start of the process and are grey.
func chart(label string, rates []float64, known int) g.Node {
	peak, caption := slices.Max(rates), "none"
	if peak > 0 {
		caption = "peak " + formatRate(peak)
	}
	return g.Group{
		h.SVG(g.Attr("viewBox", fmt.Sprintf("0 0 %d %d", len(rates), chartHeight)), g.Attr("preserveAspectRatio", "none"),
			h.Role("img"), h.Aria("label", label+", last 15 minutes: "+caption),
			g.If(known < len(rates), g.El("path", h.Class("before"), g.Attr("d", fmt.Sprintf("M0 0H%dV%dH0z", len(rates)-known, chartHeight)))),
			g.If(peak > 0, g.El("path", g.Attr("d", barsPath(rates, peak))))),
		h.Small(h.Aria("hidden", "true"), g.Text(caption)),
	}
}

// barsPath gives every rate above zero a visible height, however small it is.
func barsPath(rates []float64, peak float64) string {
	var path []byte
	for i, rate := range rates {
		if rate > 0 {
			height := max(rate/peak*(chartHeight-1), 2)
			path = fmt.Appendf(path, "M%d %dV%.1fh.8V%dz", i, chartHeight, chartHeight-height, chartHeight)
		}
	}
	return string(path)
}

var reasonTexts = map[dedup.Reason]string{
	dedup.ReasonRejected:          "the service rejected the message permanently",
	dedup.ReasonAttemptsExhausted: "every attempt failed (RETRY_MAX_ATTEMPTS)",
	dedup.ReasonMaxAge:            "too old to retry (RETRY_MAX_AGE)",
	dedup.ReasonUnknownOutcome:    "may have been processed: ask the service first",
	dedup.ReasonMissingID:         "DEDUP_ID_FROM finds no ID: a redrive alone does not help",
	dedup.ReasonConflict:          "the ID of another message, with a different body: discard the same event, send another under a new ID",
}

func deadLetterTable(byReason map[string]uint64) g.Node {
	var rows g.Group
	for _, reason := range dedup.Reasons() {
		if n := byReason[reason.String()]; n > 0 {
			rows = append(rows, h.Tr(h.Th(h.Scope("row"), h.Code(g.Text(reason.String()))),
				h.Td(g.Text(reasonTexts[reason])), h.Td(h.Class("figure"), g.Text(format.Number(n)))))
		}
	}
	return g.If(len(rows) > 0, h.Table(h.Class("reasons"), h.Caption(g.Text("Dead letters since the start, by reason")),
		h.THead(h.Class("sr-only"), h.Tr(column("Reason"), column("Meaning"), column("Count"))), h.TBody(rows)))
}
