package console

import (
	"strconv"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"rabbitonce/dedup"
	"rabbitonce/proxy/deadletters"
)

func isUnknownOutcome(reason string) bool { return reason == dedup.ReasonUnknownOutcome.String() }

// reasonTag shows a reason with its HTTP status. An unknown outcome stands out, because a retry can repeat its work.
func reasonTag(reason string, status int) g.Node {
	class := "tag"
	if isUnknownOutcome(reason) {
		class += " warning"
	}

	text := reason
	if status != 0 {
		text += " " + strconv.Itoa(status)
	}

	return h.Span(h.Class(class), g.Text(text))
}

// tags shows the reason of a dead letter, and what has happened to its message since.
func (q *queue) tags(dead deadletters.Summary) g.Node {
	sent := q.unconfirmed.label(dead.Name)

	return g.Group{
		reasonTag(dead.Reason, dead.Status),
		g.If(sent != "" && !dead.Succeeded, h.Span(h.Class("tag warning"), g.Text(sent))),
		g.If(dead.Succeeded, h.Span(h.Class("tag ok"), g.Text("has succeeded since"))),
		g.If(dead.WithoutStatus, h.Span(h.Class("tag warning"), g.Text("without a recorded status, as after “Mark as done”"))),
	}
}
