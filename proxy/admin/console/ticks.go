package console

import (
	"maps"
	"net/http"
	"slices"
	"strings"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"rabbitonce/proxy/deadletters"
	"rabbitonce/proxy/deadletters/letter"
)

// Ticks travel with the requests, so each tab has its own, and they need no script. A list's form sends one field for
// each ticked box. Addresses, and the form for the rows of other pages, have the names in the parameter "ticks".
const (
	// boxPrefix and a dead letter's name make the name of its box. After Back, a browser restores boxes that share a name
	// by their position, which would tick other dead letters if the list has changed.
	boxPrefix = "tick-"

	tickSeparator = "." // a URL need not escape it
)

// ticks are the dead letters that the operator has ticked, on any page of a list.
type ticks letter.Names

func requestedTicks(r *http.Request) (ticks, error) {
	var texts []string
	for _, list := range r.Form["ticks"] {
		texts = slices.AppendSeq(texts, strings.SplitSeq(list, tickSeparator))
	}
	for field := range r.Form {
		if text, isBox := strings.CutPrefix(field, boxPrefix); isBox {
			texts = append(texts, text)
		}
	}

	ticked := ticks{}
	for _, text := range texts {
		name, err := letter.ParseName(text)
		if err != nil {
			return nil, err
		}
		ticked[name] = true
	}
	return ticked, nil
}

// String returns the value of the parameter "ticks".
func (t ticks) String() string {
	var texts []string
	for name := range t {
		texts = append(texts, name.String())
	}

	slices.Sort(texts)
	return strings.Join(texts, tickSeparator)
}

func (t ticks) without(names letter.Names) ticks {
	rest := maps.Clone(t)
	maps.DeleteFunc(rest, func(name letter.Name, _ bool) bool { return names[name] })
	return rest
}

func (t ticks) checkBox(dead deadletters.Summary) g.Node {
	return h.Input(h.Type("checkbox"), h.Name(boxPrefix+dead.Name.String()), g.If(t[dead.Name], h.Checked()),
		h.Aria("label", "Tick "+listedID(dead)))
}

// keepsTicks marks a link to which the script adds the ticks.
func keepsTicks() g.Node { return h.Data("keeps-ticks", "") }

// tickAllButton ticks these rows. Without the script, it loads the list again.
func tickAllButton(rows letter.Names, hasOtherPages bool) g.Node {
	label := "Tick all"
	if hasOtherPages {
		label += " on this page"
	}

	return h.Button(h.ID("tick-all"), h.FormAction("queue"), h.Name("ticks"), h.Value(ticks(rows).String()), g.Text(label))
}

// tickedBar has the buttons that act on the ticked dead letters, in the order of the buttons of a row. elsewhere are the
// ticks without a box on this page, and plainURL is the page without ticks.
func (q *queue) tickedBar(elsewhere ticks, plainURL string) g.Node {
	actions := []bulkAction{discardAction, retryAction}
	if q.deadLetters.CanRecordSuccess() {
		actions = []bulkAction{doneAction, retryAction, discardAction}
	}
	actionButton := func(action bulkAction) g.Node {
		return h.Button(h.Name("do"), h.Value(action.name), g.Text(action.label))
	}

	return h.P(h.ID("actions"), h.Class("buttons ticked"), h.Role("group"), h.Aria("labelledby", "ticked"), h.Aria("keyshortcuts", "A"),
		hiddenFields("ticks", elsewhere.String()),
		h.Span(h.ID("ticked"), g.Text("Ticked")),
		h.Small(h.Class("key"), g.Attr("hidden"), g.Text("The key A leads here")),
		g.Map(actions, actionButton),
		h.Button(h.FormAction("export"), g.Text("Export")),
		button(plainURL, "Untick all"),
	)
}
