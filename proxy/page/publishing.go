package page

import (
	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"rabbitonce/proxy/status"
)

// publishingState says how the page presents one state of publishing.
type publishingState struct {
	severity status.Severity
	headline string
	remedy   string
}

var publishingStates = map[string]publishingState{
	status.PublishingConnected: {
		severity: status.SeverityOK,
		headline: "The service can publish",
	},
	status.PublishingBlocked: {
		severity: status.SeverityStopped,
		headline: "The service cannot publish: the broker blocks publishers",
		remedy:   "Free memory or disk on the broker.",
	},
	status.PublishingAway: {
		severity: status.SeverityStopped,
		headline: "The service cannot publish: no connection to the broker",
		remedy:   "Bring the broker back, or correct RABBITMQ_URL.",
	},
}

// publishingIsHeadline reports whether the process only publishes, or publishing is down while no queue has stopped.
func (v *view) publishingIsHeadline() bool {
	if len(v.queues) == 0 {
		return true
	}

	return v.process.Publishing.Down() && v.isWorseThanQueues(status.SeverityStopped)
}

// publishingNotice explains why the service cannot publish. It is nil unless publishing is down.
func (v *view) publishingNotice() g.Node {
	publishing := v.process.Publishing
	if !publishing.Down() {
		return nil
	}

	state := publishingStates[publishing.State]
	outboxNote := g.If(v.process.Outbox != nil, g.Text(" Rows of the outbox stay in their table."))

	return h.Section(h.Class("notice "+state.severity.String()),
		h.H2(g.Text(state.headline)),
		h.P(h.Class("affected"), g.Text("for "+v.since(publishing.Since))),
		labelledParagraph("What to do", state.remedy),
		labelledParagraph("Meanwhile",
			"Publish requests get 503. Nothing is buffered: the service must repeat them.", outboxNote),
		errorQuote(publishing.Problem),
	)
}

// publishingDependency shows publishing in the list of dependencies. It is nil if the process does not publish.
func (v *view) publishingDependency() g.Node {
	publishing := v.process.Publishing
	if publishing == nil {
		return nil
	}

	text := publishing.State + " for " + v.since(publishing.Since)
	return definition("Publishing", text, icon(publishingStates[publishing.State].severity))
}
