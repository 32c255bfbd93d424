package console

import (
	"fmt"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"
)

// effect says what the operator should know before confirming.
func (p *plan) effect() string { return p.action.effect.WithEnvFile(p.queue.envFile).String() }

// form starts the plan, with the options of its action. cancel is a button, or nil.
func (p *plan) form(cancel g.Node) g.Node {
	buttonClass := "primary confirm"
	if p.action == discardAction {
		buttonClass = "danger confirm"
	}

	return h.Form(h.Class("plan"), h.Method("post"), h.Action("act"),
		hiddenFields("plan", p.id),
		g.If(p.action == retryAction && p.selected.Count > 1, rateField(p.queue.deadLetters.DefaultRate())),
		g.If(p.needsExport(), p.exportStep()),
		buttonRow(
			h.Button(h.Class(buttonClass), g.Text(withCount(p.action.confirmTitle, p.selected.Count))),
			cancel,
			g.If(p.savesBackup(), h.Small(g.Text("A backup is saved in the console's folder, so that you can undo this."))),
		),
	)
}

// rateField asks how many dead letters to retry per second.
func rateField(rate float64) g.Node {
	return h.P(h.Label(
		g.Text("At most "),
		h.Input(h.Type("number"), h.Name("rate"), h.Value(fmt.Sprint(rate)), h.Step("any"), h.Min("0"), h.Max("100000"), h.Required()),
		g.Text(" per second"),
	))
}

// exportStep offers to download the dead letters before they are removed, or to do without a copy.
func (p *plan) exportStep() g.Node {
	return h.Div(h.ID("export"), h.Data("plan", p.id),
		ignoreEnter(),
		buttonRow(
			primaryButton(withQuery("export", "plan", p.id), "Download the export"),
			h.Small(h.Role("status"), g.Text("First save a copy, so that you can undo this.")),
		),
		h.P(h.Label(
			h.Input(h.Type("checkbox"), h.Name("unsaved"), h.Value("1")),
			g.Text(" "+p.action.label+" without an export"),
		)),
	)
}
