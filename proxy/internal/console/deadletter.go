package console

import (
	"context"
	"net/http"
	"strconv"
	"strings"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/internal/deadletters"
	"rabbitonce/proxy/internal/format"
)

// about returns the address of a page about one dead letter.
func (q *queue) about(path string, name deadletters.Name, more ...string) string {
	return extend(extend(path, "queue", q.Name, "name", name.String()), more...)
}

// letterOf returns the queue and the dead letter that a request names.
func (c *Console) letterOf(r *http.Request) (*queue, deadletters.Name, error) {
	q, err := c.queueOf(r)
	if err != nil {
		return nil, deadletters.Name{}, err
	}
	name, err := deadletters.ParseName(r.Form.Get("name"))
	return q, name, err
}

func (c *Console) showLetter(w http.ResponseWriter, r *http.Request) error {
	q, name, err := c.letterOf(r)
	if err != nil {
		return err
	}
	return c.show(w, r, "Reading "+q.letters.DeadLetterQueue(), func(ctx context.Context, watch deadletters.Watch) (view, error) {
		d, err := q.letters.Show(ctx, name, watch)
		p := &letterPage{queue: q, Detail: d, editor: editorFor(d.Body)}
		p.Body.Content = nil // the page may be kept
		if err == nil && d.Edit.Refusal == "" {
			p.warning = q.letters.ReturnWarning(ctx)
		}
		return p.screen, err
	})
}

// letterPage is one dead letter with its actions.
type letterPage struct {
	queue *queue
	deadletters.Detail
	editor  editor
	warning string // for the editor: see Queue.ReturnWarning
}

func (p *letterPage) screen(after *outcome) screen {
	q, title := p.queue, answer.DisplayID(p.ID)
	group := h.A(h.Href(extend(q.address(), "group", p.Group)), g.Text("Same cause"))
	return screen{title: title, queue: q.Name, trail: []g.Node{q.link(), group}, body: g.Group{
		h.Div(h.Class("spread lead"),
			heading(markWarning, title, g.Group{reasonTag(p.Reason, p.Status), g.Text(ago(p.DeadAt))}),
			h.P(h.Class("buttons"),
				button(q.about("/confirm", p.Name, "do", "retry"), "Retry", ""),
				g.If(p.CanBeDone, button(q.about("/confirm", p.Name, "do", "done"), "Mark as done", "")),
				button(q.about("/confirm", p.Name, "do", "discard"), "Discard", ""),
				button(q.about("/export", p.Name), "Export", ""))),
		h.Section(h.Class("card"), h.H2(g.Text("What happened")), h.P(g.Text(reasonText(p.Reason))),
			quotation("The service's answer", p.Response), quotation("Error", p.Error)),
		p.bodyCard(after),
		p.factsCard(),
		g.If(p.NoRecord != "", h.P(h.Class("aside"), g.Text("Its record could not be read: "+p.NoRecord+"."))),
		g.Iff(p.Record != nil, func() g.Node { return recordCard(*p.Record) }),
	}}
}

func quotation(title, text string) g.Node {
	return g.If(text != "", g.Group{h.H3(g.Text(title)), preformatted(title, text)})
}

// preformatted can get the focus, so that the keyboard can scroll it.
func preformatted(label, text string) g.Node {
	return h.Pre(h.TabIndex("0"), h.Role("region"), h.Aria("label", label), g.Text("\n"+strings.ReplaceAll(text, "\r\n", "\n")))
}

func (p *letterPage) bodyCard(after *outcome) g.Node {
	facts := format.Plural(p.Body.Size, "byte")
	if p.Body.Unpacked != "" {
		facts += ", unpacked from " + p.Body.Unpacked
	}
	if p.Body.Cut {
		facts += "; only the beginning is shown"
	}
	return h.Section(h.Class("card body"),
		h.Div(h.Class("spread"), h.H2(g.Text("Body")),
			h.Small(g.Text(facts+" · "), h.A(h.Href(p.queue.about("/body", p.Name)), g.Text("Download")))),
		g.If(p.Body.Problem != "", h.P(h.Class("aside"), g.Text(answer.Sentence(p.Body.Problem)))),
		preformatted("Body", p.Body.Text),
		g.Map(p.Edit.Risks, note),
		p.editForm(after))
}

func (p *letterPage) factsCard() g.Node {
	facts := []deadletters.Field{{Name: "name", Value: p.Name.String()}, {Name: "dead at", Value: moment(p.DeadAt) + " UTC"}}
	if p.Attempts > 0 {
		facts = append(facts, deadletters.Field{Name: "attempts", Value: strconv.Itoa(p.Attempts)})
	}
	return h.Section(h.Class("card"),
		h.H2(g.Text("Properties")), fieldList("raw", append(facts, p.Properties...)),
		g.If(len(p.Headers) > 0, g.Group{h.H2(g.Text("Headers")), fieldList("raw", p.Headers)}),
		g.If(p.LeftOut != "", h.P(h.Class("aside"), g.Text("These headers did not fit into the dead letter: "+p.LeftOut))))
}
