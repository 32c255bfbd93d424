package page

import (
	"strings"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"rabbitonce/proxy/output"
	"rabbitonce/proxy/status"
)

// noticeSection shows a notice with the affected queues, the remedy and the errors.
func (v *view) noticeSection(notice noticeGroup) g.Node {
	return h.Section(h.Class("notice "+notice.Severity.String()),
		h.H2(g.Text(v.noticeTitle(notice))),
		v.affected(notice),
		remedySteps(notice, v.process.EnvFile),
		v.meanwhile(notice),
		g.Map(notice.errors, func(e queueText) g.Node { return v.detail(notice, e) }),
		labelledParagraph("Manual", "", manualLink(notice.Page)),
	)
}

// noticeTitle adds the number of waiting dead letters to their notice, whose own text must stay the same for the log.
func (v *view) noticeTitle(notice noticeGroup) string {
	if notice.Name != status.ConditionDeadLetters {
		return output.Capitalize(notice.What)
	}

	affected := map[string]bool{}
	for _, name := range notice.queues {
		affected[name] = true
	}

	count := 0
	counted := map[string]bool{} // several queues can share one dead-letter queue
	for _, q := range v.queues {
		if affected[q.Name] && q.DeadLettersWaiting != nil && !counted[q.DeadLetterQueue] {
			counted[q.DeadLetterQueue] = true
			count += *q.DeadLettersWaiting
		}
	}
	return output.Capitalize(status.WithDeadLetterCount(notice.What, count))
}

// saysError reports whether the Said of a notice is an error, and not a mere detail.
func saysError(notice status.Notice) bool {
	return !notice.Informational && notice.Name != status.ConditionDeadLetters
}

// meanwhile says what happens to the messages. It names the queues if that is not the same for all.
func (v *view) meanwhile(notice noticeGroup) g.Node {
	if len(notice.effects) <= 1 {
		return labelledParagraph("Meanwhile", notice.Meanwhile)
	}

	return g.Map(notice.effects, func(e queueText) g.Node {
		return labelledParagraph("Meanwhile", "", v.queueNames(e.queues), g.Text(": "+e.text))
	})
}

// detail shows one error of a notice. It names the queues unless all of the notice's queues have that error.
func (v *view) detail(notice noticeGroup, e queueText) g.Node {
	var names g.Node
	if len(e.queues) < len(notice.queues) {
		names = g.Group{v.queueNames(e.queues), g.Text(": ")}
	}

	if !saysError(notice.Notice) {
		return labelledParagraph("Details", "", names, g.Text(e.text))
	}
	return errorQuoteAfter(names, e.text)
}

// affected says which queues have a notice, and for how long. It is nil if there is nothing to say.
func (v *view) affected(notice noticeGroup) g.Node {
	hasQueues := len(notice.queues) > 0
	hasTime := !notice.Since.IsZero()
	if !hasQueues && !hasTime {
		return nil
	}

	return h.P(h.Class("affected"),
		g.If(hasQueues, v.queueNames(notice.queues)),
		g.If(hasQueues && hasTime, g.Text(" · ")),
		g.If(hasTime, g.Text("for "+v.since(notice.Since))),
	)
}

// manualLink links to a page of the manual. In a build that knows no site, it shows the page's path.
func manualLink(page string) g.Node {
	if !strings.Contains(page, "://") {
		return g.Text(page)
	}
	return h.A(h.Href(page), g.Text(page))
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
