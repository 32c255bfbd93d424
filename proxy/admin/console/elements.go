package console

import (
	"slices"
	"time"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"rabbitonce/proxy/deadletters/letter"
	"rabbitonce/proxy/output"
)

// mark is the icon before a heading, as on the status page.
type mark struct {
	class  string
	symbol string
}

var (
	markOK       = mark{class: "ok", symbol: "✓"}
	markInfo     = mark{class: "info", symbol: "…"}
	markQuestion = mark{class: "info", symbol: "?"}
	markWarning  = mark{class: "warning", symbol: "!"}
	markStopped  = mark{class: "stopped", symbol: "■"}
)

func (m mark) icon() g.Node {
	return h.Span(h.Class("mark "+m.class), h.Aria("hidden", "true"), g.Text(m.symbol))
}

// heading shows the title of a page with its icon. subtitle may be nil.
func heading(m mark, title string, subtitle g.Node) g.Node {
	return h.Div(h.Class("top"),
		m.icon(),
		h.Div(
			h.H1(g.Text(title)),
			g.If(subtitle != nil, h.P(subtitle)),
		),
	)
}

// warningBox shows a sentence that the operator must not miss. It is nil if text is empty.
func warningBox(text string) g.Node {
	if text == "" {
		return nil
	}

	return h.P(h.Class("notice warning"), g.Text(output.Sentence(text)))
}

// noticeWithButton is like warningBox, with the button for the next step.
func noticeWithButton(text string, button g.Node) g.Node {
	return h.Div(h.Class("notice warning spread"), h.P(g.Text(output.Sentence(text))), button)
}

// sideNote shows a paragraph of minor importance.
func sideNote(text string) g.Node {
	return h.P(h.Class("aside"), g.Text(text))
}

// button returns a link that looks like a button.
func button(address, text string, attributes ...g.Node) g.Node {
	return h.A(h.Class("button"), h.Href(address), g.Group(attributes), g.Text(text))
}

// primaryButton returns a link that looks like the main button of its page.
func primaryButton(address, text string) g.Node {
	return h.A(h.Class("button primary"), h.Href(address), g.Text(text))
}

func buttonRow(children ...g.Node) g.Node {
	return h.P(h.Class("buttons"), g.Group(children))
}

// ignoreEnter, as the first button of a form, keeps Enter on a check box from choosing an action. Enter presses that
// button, whose method does nothing outside a dialog.
func ignoreEnter() g.Node {
	return h.Button(h.FormMethod("dialog"), h.FormNoValidate(), g.Attr("hidden"))
}

// hiddenFields returns hidden form fields for alternating names and values. It leaves out empty values.
func hiddenFields(namesAndValues ...string) g.Node {
	var fields g.Group
	for pair := range slices.Chunk(namesAndValues, 2) {
		name := pair[0]
		value := pair[1]
		if value != "" {
			fields = append(fields, h.Input(h.Type("hidden"), h.Name(name), h.Value(value)))
		}
	}

	return fields
}

// fieldList shows names and values as a definition list with the given CSS class.
func fieldList(class string, fields []letter.Field) g.Node {
	var items g.Group
	for _, field := range fields {
		items = append(items, h.Dt(g.Text(field.Name)), h.Dd(g.Text(field.Value)))
	}

	return h.Dl(h.Class(class), items)
}

// preformatted shows text with its line breaks. The element can get the focus, so that the keyboard can scroll it.
func preformatted(label, text string) g.Node {
	content := "\n" + crlfToLF(text) // HTML drops a first line break
	return h.Pre(h.TabIndex("0"), h.Role("region"), h.Aria("label", label), g.Text(content))
}

// formatTime formats t in UTC, the time zone of the log.
func formatTime(t time.Time) string {
	if t.IsZero() {
		return "unknown"
	}
	return t.UTC().Format(time.DateTime)
}

// formatAge returns a text such as "5 min ago".
func formatAge(t time.Time) string {
	if t.IsZero() {
		return "at an unknown time"
	}
	return output.Duration(time.Since(t)) + " ago"
}
