package console

import (
	"fmt"
	"net/http"
	"strings"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"rabbitonce/proxy/deadletters/letter"
	"rabbitonce/proxy/output"
	"rabbitonce/proxy/status/failure"
)

// maxPastedBytes is lower than the limit of the commands, because the console keeps several lists.
const maxPastedBytes = 1 << 20

const queryAdvice = "The query must prove the work of this event: an order's row shows that it was created, " +
	"but not that it was paid. " + failure.CountWhatASuccessLeaves + " " +
	"Run it only when neither the service nor its database can still be working on the requests, which can outlast a timeout or a crash."

// pasteForm is what the operator has submitted as the result of the query.
type pasteForm struct {
	text, column string
	problem      string // why it was refused
}

// showPaste shows the values of a comparison, and asks for the result of the query.
func (c *Console) showPaste(w http.ResponseWriter, r *http.Request) error {
	begun, err := c.comparisons.byID(r.Form.Get("comparison"))
	if err != nil {
		return err
	}

	c.render(w, r, begun.pasteScreen(pasteForm{}))
	return nil
}

// takePaste saves the pasted list and leads to the review, or shows the form again with its problem.
func (c *Console) takePaste(w http.ResponseWriter, r *http.Request) error {
	begun, err := c.comparisons.byID(r.Form.Get("comparison"))
	if err != nil {
		return err
	}

	form := pasteForm{
		text:   crlfToLF(r.PostForm.Get("list")),
		column: strings.TrimSpace(r.PostForm.Get("column")),
	}
	if len(form.text) > maxPastedBytes {
		return output.Usagef("the pasted list is larger than %d MiB: go back, and ask only for the values of the dead letters",
			maxPastedBytes>>20)
	}

	answer, err := letter.ReadValues(strings.NewReader(form.text), form.column, begun.selection.selector.By)
	if err == nil {
		begun.answer.Store(answer)
		redirect(w, begun.url("review"))
		return nil
	}

	form.problem = strings.ReplaceAll(err.Error(), "--column", "the field “Column”")
	content := begun.pasteScreen(form)
	content.statusCode = http.StatusBadRequest
	c.render(w, r, content)
	return nil
}

func (c *comparison) pasteScreen(form pasteForm) screen {
	title := "Ask your database about " + output.Plural(len(c.values), "value")
	subtitle := "Step 2 of 3. They are from " + c.selection.selector.By.String() + " of the dead letters" + c.selection.describe() + "."

	advice := g.Group{
		h.P(g.If(c.event != "", g.Group{g.Text("The event is "), h.B(g.Text(output.Escape(c.event))), g.Text(". ")}), g.Text(queryAdvice)),
		h.P(h.Class("aside"), g.Text("For example: "), h.Code(g.Text("SELECT number FROM orders WHERE number IN (…)"))),
		h.P(g.Text(failure.LookOutsideTheDatabase)),
	}
	if !c.isFirst {
		title = "Ask again for the other " + output.Plural(len(c.values), "value")
		subtitle = "A result can lack rows, so they are retried only when the same query finds none."
		advice = nil
	}

	return c.list.comparisonScreen(markQuestion, title, subtitle,
		c.uncoveredNotes(),
		h.Section(h.Class("card"),
			h.H2(g.Text("Copy the values into a query")),
			advice,
			h.Div(h.Class("halves"),
				copyField("sql", "For IN (…)", letter.SQLList(c.values)),
				copyField("lines", "One per line", strings.Join(c.values, "\n")),
			),
		),
		c.pasteCard(form),
	)
}

// copyField shows a text that the operator copies. Only the script shows its button.
func copyField(id, label, text string) g.Node {
	return h.Div(
		h.Div(h.Class("spread"),
			h.Label(h.For(id), g.Text(label)),
			h.Button(h.Data("copy", id), h.Aria("label", "Copy: "+label), h.Aria("live", "polite"), g.Attr("hidden"), g.Text("Copy")),
		),
		h.Textarea(h.ID(id), h.ReadOnly(), h.Rows("4"), h.AutoComplete("off"), g.Text(text)),
	)
}

func (c *comparison) pasteCard(form pasteForm) g.Node {
	formats := fmt.Sprintf("One value per line, CSV, or a table as psql or mysql prints it, up to %d MiB.", maxPastedBytes>>20)
	if !c.isFirst {
		formats = "If it has none, leave this empty."
	}

	return h.Form(h.Class("card paste"), h.Method("post"), h.Action(c.url("paste")),
		ignoreEnter(),
		h.H2(h.Label(h.For("list"), g.Text("Paste the values that your application has"))),
		h.P(g.Text(formats)),
		warningBox(form.problem),
		h.Textarea(h.ID("list"), h.Name("list"), h.Rows("8"), g.Attr("spellcheck", "false"), g.If(form.problem != "", h.AutoFocus()),
			g.Text("\n"+form.text)), // HTML drops a first line break
		buttonRow(
			h.Button(h.Class("primary"), h.Aria("keyshortcuts", "Control+Enter"), g.Text("Review")),
			h.Label(h.For("column"), g.Text("Column")),
			h.Input(h.ID("column"), h.Name("column"), h.Value(form.column)),
			h.Small(g.Text("Its heading or number, if there are several.")),
		),
	)
}
