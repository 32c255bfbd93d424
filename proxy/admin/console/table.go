package console

import (
	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"rabbitonce/proxy/deadletters"
	"rabbitonce/proxy/deadletters/letter"
	"rabbitonce/proxy/output"
)

// deadLetterTable lists dead letters of one queue. It has explicit ARIA roles, because browsers drop a table's semantics
// when the phone layout changes its display.
type deadLetterTable struct {
	queue *queue
	ticks ticks // if nil, the rows cannot be ticked
}

// render returns the table, or nil if there are no rows.
func (t deadLetterTable) render(rows []deadletters.Summary) g.Node {
	columns := []string{"Message ID", "Reason", "Cause and body", "Time (UTC)"}

	table := h.Table(h.Class("letters"), h.Role("table"),
		h.Caption(h.Class("sr-only"), g.Text("Dead letters of "+t.queue.Name)),
		h.THead(h.Role("rowgroup"), h.Tr(h.Role("row"), g.Map(columns, columnHeader))),
		h.TBody(h.Role("rowgroup"), g.Map(rows, t.row)),
	)

	return g.If(len(rows) > 0, h.Div(h.Class("card flush"), table))
}

func columnHeader(name string) g.Node {
	return h.Th(h.Scope("col"), h.Role("columnheader"), g.Text(name))
}

// row shows one dead letter, with a link to its own page.
func (t deadLetterTable) row(dead deadletters.Summary) g.Node {
	const twoLines = 130 // bytes; the style sheet cuts a longer start, if the row can be expanded
	isPartial := dead.Excerpt.IsPartial || len(dead.Excerpt.BodyStart) > twoLines

	return h.Tr(h.Role("row"),
		h.Th(h.Scope("row"), h.Role("rowheader"),
			h.Div(h.Class("id"), g.If(t.ticks != nil, t.ticks.checkBox(dead)), t.queue.deadLetterLink(dead), copiesNote(dead)),
			h.P(h.Class("detail"), t.queue.eventOf(dead)),
		),
		h.Td(h.Role("cell"), t.queue.tags(dead)),
		h.Td(h.Role("cell"), h.Class("answer"), g.Text(dead.Cause), excerptLines(dead.Excerpt), g.If(isPartial, t.queue.wholeBody(dead))),
		h.Td(h.Role("cell"), h.Class("time"), g.Text(formatTime(dead.DeadAt))),
	)
}

func listedID(dead deadletters.Summary) string { return output.DisplayID(output.ListedID(dead.ID)) }

// deadLetterLink shows the ID of a dead letter as a link to its page.
func (q *queue) deadLetterLink(dead deadletters.Summary) g.Node {
	return h.A(h.Class("name"), h.Href(q.deadLetterURL("letter", dead.Name)), g.Text(listedID(dead)))
}

func copiesNote(dead deadletters.Summary) g.Node {
	return g.If(dead.Copies > 1, h.Small(g.Textf("%d copies", dead.Copies)))
}

// eventOf links to the dead letters with the same routing key and type. It is nil if the dead letter has neither.
func (q *queue) eventOf(dead deadletters.Summary) g.Node {
	name := dead.Event().String()
	return g.If(name != "", selection{queue: q}.eventLink(dead.Event(), name))
}

// excerptLines shows the match of a search with the text around it, and the start of the body.
func excerptLines(excerpt letter.Excerpt) g.Node {
	match := h.P(h.Class("excerpt"), g.Text(excerpt.Before), h.Mark(g.Text(excerpt.Match)), g.Text(excerpt.After))

	return g.Group{
		g.If(excerpt.Match != "", match),
		g.If(excerpt.BodyStart != "", h.P(h.Class("excerpt"), g.Text(excerpt.BodyStart))),
	}
}

// wholeBody expands a row. The script loads the body only then, because a list must not hold all bodies in memory.
func (q *queue) wholeBody(dead deadletters.Summary) g.Node {
	return h.Details(h.Class("whole"), h.Data("body", q.deadLetterURL("body-text", dead.Name)),
		h.Summary(h.Aria("label", "Whole body: "+listedID(dead)), g.Text("Whole body")),
		h.Pre(h.TabIndex("0"), h.A(h.Href(q.deadLetterURL("letter", dead.Name)), g.Text("Open the dead letter"))),
	)
}
