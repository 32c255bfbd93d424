package page

import (
	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"rabbitonce/dedup"
	"rabbitonce/proxy/internal/format"
)

// reasonTexts explains each reason for a dead letter.
var reasonTexts = map[dedup.Reason]string{
	dedup.ReasonRejected:          "the service rejected the message permanently",
	dedup.ReasonAttemptsExhausted: "every attempt failed (RETRY_MAX_ATTEMPTS)",
	dedup.ReasonMaxAge:            "too old to retry (RETRY_MAX_AGE)",
	dedup.ReasonUnknownOutcome:    "may have been processed: ask the service first",
	dedup.ReasonMissingID:         "DEDUP_ID_FROM finds no ID: a redrive alone does not help",
	dedup.ReasonConflict: "the ID of another message, with a different body: " +
		"discard the same event, send another under a new ID",
}

// deadLetterTable shows how many messages were dead-lettered for each reason. It is nil if there were none.
func deadLetterTable(byReason map[string]uint64) g.Node {
	var rows g.Group
	for _, reason := range dedup.Reasons() {
		total := byReason[reason.String()]
		if total == 0 {
			continue
		}

		rows = append(rows, h.Tr(
			h.Th(h.Scope("row"), h.Code(g.Text(reason.String()))),
			h.Td(g.Text(reasonTexts[reason])),
			h.Td(h.Class("figure"), g.Text(format.Number(total))),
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
