package page

import (
	"strings"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"rabbitonce/proxy/answer"
)

// noticeSection shows a notice with the affected queues, the remedy and the errors.
func (v *view) noticeSection(notice noticeGroup) g.Node {
	return h.Section(h.Class("notice "+notice.Severity.String()),
		h.H2(g.Text(answer.Capitalize(notice.What))),
		h.P(h.Class("affected"),
			v.queueNames(notice.queues),
			g.If(!notice.Since.IsZero(), g.Text(" · for "+v.since(notice.Since))),
		),
		remedySteps(notice, v.process.EnvFile),
		labelledParagraph("Meanwhile", notice.Meanwhile),
		g.Map(notice.errors, errorQuote),
	)
}

// queueNames lists the first queues that a notice affects, or says that it affects all.
func (v *view) queueNames(names []string) g.Node {
	if len(names) > 1 && len(names) == len(v.queues) { // a single queue is shown by its name
		return g.Textf("all %d queues", len(names))
	}

	shown := min(len(names), maxNoticeQueues)
	return g.Group{
		h.Span(h.Class("name"), g.Text(strings.Join(names[:shown], ", "))),
		g.If(shown < len(names), g.Textf(" and %d more", len(names)-shown)),
	}
}
