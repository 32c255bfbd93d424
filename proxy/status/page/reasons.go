package page

import (
	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"rabbitonce/dedup"
	"rabbitonce/proxy/output"
	"rabbitonce/proxy/status/failure"
)

// deadLetterTable shows how many messages were dead-lettered for each reason. It is nil if there were none.
// It gives no advice, because these may be settled, and the right step depends on each dead letter.
func deadLetterTable(byReason map[string]uint64) g.Node {
	var rows g.Group
	for _, reason := range dedup.Reasons() {
		total := byReason[reason.String()]
		if total == 0 {
			continue
		}

		rows = append(rows, h.Tr(
			h.Th(h.Scope("row"), h.Code(g.Text(reason.String()))),
			h.Td(g.Text(failure.WithoutAdvice(failure.ExplainReason(reason.String())))),
			h.Td(h.Class("figure"), g.Text(output.Number(total))),
		))
	}
	if len(rows) == 0 {
		return nil
	}

	return h.Table(h.Class("reasons"),
		h.Caption(g.Text("Dead letters since the start, by reason")),
		h.THead(h.Class("sr-only"), h.Tr(columnHeader("Reason"), columnHeader("Meaning"), columnHeader("Count"))),
		h.TBody(rows),
	)
}
