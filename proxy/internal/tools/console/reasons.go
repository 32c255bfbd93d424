package console

import (
	"strconv"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"rabbitonce/dedup"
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
