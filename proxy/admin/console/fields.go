package console

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"rabbitonce/proxy/deadletters"
	"rabbitonce/proxy/deadletters/letter"
	"rabbitonce/proxy/output"
)

const compareLabel = "Compare with your database"

// compareButton begins a comparison of the unknown outcomes among the selected dead letters.
func (s selection) compareButton() g.Node {
	return primaryButton(s.withUnknownOutcome().url("fields"), compareLabel)
}

// comparisonScreen returns one of the three steps of a comparison that begins at the list s.
func (s selection) comparisonScreen(icon mark, title, subtitle string, body ...g.Node) screen {
	return screen{
		title:       title,
		body:        g.Group{heading(icon, title, g.Text(subtitle)), g.Group(body)},
		breadcrumbs: []g.Node{s.queue.link(), h.A(h.Href(s.url("queue")), g.Text("Unknown outcomes"))},
		searchIn:    selection{queue: s.queue},
	}
}

// showFields asks by which field the application knows the selected dead letters.
func (c *Console) showFields(w http.ResponseWriter, r *http.Request) error {
	list, err := c.requestedList(r)
	if err != nil {
		return err
	}
	list = list.withUnknownOutcome()

	read := func(ctx context.Context, onProgress deadletters.ProgressFunc) (view, error) {
		question, scan, err := list.queue.deadLetters.Ask(ctx, list.selector, onProgress)
		places := question.Places // the task must not keep the rest
		return func(*actionResult) screen { return list.fieldsScreen(places, scan) }, err
	}
	return c.readAndShow(w, r, "Reading "+list.queue.deadLetters.DeadLetterQueue(), read)
}

// fieldsScreen offers the places of one dead letter, each with its value.
func (s selection) fieldsScreen(places []letter.Field, scan deadletters.Scan) screen {
	row := func(place letter.Field) g.Node {
		name := place.Name
		if name == letter.PlaceID {
			name = "the message ID"
		}

		return h.Li(h.Class("linked"), h.Div(h.Class("who"),
			h.A(h.Class("name"), h.Href(s.url("values", "by", place.Name)), g.Text(name)),
			h.Small(g.Text("such as "+output.DisplayID(output.ListedID(place.Value)))),
		))
	}

	return s.comparisonScreen(markQuestion, "Choose a field",
		"Step 1 of 3. Take one that your application saves, and that no other message has, such as the order number. "+
			"A customer's number would also find that customer's earlier orders.",
		scanNotes(scan),
		g.If(len(places) > 0, h.Ul(h.Class("rows"), g.Map(places, row))),
		h.Form(h.Class("card"), h.Action("values"),
			hiddenFields(s.parameters()...),
			buttonRow(
				h.Label(h.For("by"), g.Text("Another field")),
				h.Input(h.ID("by"), h.Name("by"), h.Required(), h.Placeholder("json:/lines/0/orderId")),
				h.Button(g.Text("Choose")),
			),
		),
	)
}

// readValues begins a comparison by the field that the parameter "by" names, and leads to its values.
func (c *Console) readValues(w http.ResponseWriter, r *http.Request) error {
	list, err := c.requestedList(r)
	if err != nil {
		return err
	}
	list = list.withUnknownOutcome()

	by, err := letter.ParsePlace(strings.TrimSpace(r.Form.Get("by")))
	if err != nil {
		return output.Usagef("%v. Go back, and correct the field", err)
	}

	selector := list.selector
	selector.By = by
	return c.showComparison(w, r, list, selector)
}

// readRest begins the round that follows a result with rows, and leads to its values.
func (c *Console) readRest(w http.ResponseWriter, r *http.Request) error {
	earlier, err := c.comparisons.byID(r.Form.Get("comparison"))
	if err != nil {
		return err
	}

	selector := earlier.selection.selector
	if found := earlier.found.Load(); found != nil {
		selector.Round = new(selector.Round.Omitting(*found))
	}
	return c.showComparison(w, r, earlier.list, selector)
}

func (c *Console) showComparison(w http.ResponseWriter, r *http.Request, list selection, selector letter.Selector) error {
	read := func(ctx context.Context, onProgress deadletters.ProgressFunc) (view, error) {
		content, err := c.beginComparison(ctx, list, selector, onProgress)
		return func(*actionResult) screen { return content }, err
	}
	return c.readAndShow(w, r, "Reading "+list.queue.deadLetters.DeadLetterQueue(), read)
}

// beginComparison returns a screen that leads to the values, or that says why there are none.
func (c *Console) beginComparison(
	ctx context.Context, list selection, selector letter.Selector, onProgress deadletters.ProgressFunc,
) (screen, error) {
	question, scan, err := list.queue.deadLetters.Ask(ctx, selector, onProgress)
	if err != nil {
		return screen{}, err
	}
	if several, isRefused := errors.AsType[deadletters.SeveralEventsError](question.Refusal); isRefused {
		return list.eventsScreen(several, selector.By), nil
	}

	begun := newComparison(list, selector, question, scan)
	if len(begun.values) == 0 {
		return begun.noValuesScreen(), nil
	}
	if err := begun.readEvent(ctx, question.Members, onProgress); err != nil {
		return screen{}, err
	}

	c.comparisons.add(begun)
	return screen{movedTo: begun.url("paste")}, nil
}

// eventsScreen asks which of several events to compare.
func (s selection) eventsScreen(several deadletters.SeveralEventsError, by letter.Place) screen {
	row := func(counted deadletters.EventCount) g.Node {
		event := counted.Event()
		name := g.Text(output.Escape(event.String()))
		choice := h.A(h.Class("name"), h.Href(s.ofEvent(event).url("values", "by", by.String())), name)

		// A filter cannot ask for a missing routing key or type.
		hasOthers := func(other deadletters.EventCount) bool {
			return other != counted && (event.RoutingKey == "" || event.RoutingKey == other.RoutingKey) &&
				(event.Type == "" || event.Type == other.Type)
		}
		if slices.ContainsFunc(several.Events, hasOthers) {
			choice = h.Span(name, g.If(event.String() == "", g.Text("No type or routing key")), g.Text(": settle the others first"))
		}

		return h.Li(h.Div(h.Class("who"), choice), h.Span(h.Class("count"), g.Text(output.Number(counted.Count))))
	}

	return s.comparisonScreen(markQuestion, "Choose one kind of event", output.Sentence(several.Error()),
		h.Ul(h.Class("rows"), g.Map(several.Events[:min(len(several.Events), maxGroups)], row)),
	)
}

func (c *comparison) noValuesScreen() screen {
	by := c.selection.selector.By.String()
	title := "There is no value to ask for"
	next := button(c.list.url("fields"), "Choose another field")

	if c.younger > 0 {
		next = button(c.list.url("values", "by", by), "Compare again")
	}
	if !c.isFirst {
		title = "No value is left to ask for"
	} else if c.younger > 0 {
		title = "Wait until " + formatTime(c.askAgainAt) + " UTC"
	}

	return c.list.comparisonScreen(markInfo, title, "The field is "+by+".",
		c.uncoveredNotes(),
		buttonRow(g.If(c.isFirst || c.younger > 0, next), button(c.list.url("queue"), "Back to the list")),
	)
}

// uncoveredNotes says which dead letters the values do not stand for.
func (c *comparison) uncoveredNotes() g.Node {
	younger := "Not included: " + output.Plural(c.younger, "dead letter") + " from " + formatTime(c.selection.selector.Until) +
		" UTC on, whose work may still be running. Compare again from " + formatTime(c.askAgainAt) + " UTC on"
	withoutValue := "Not included: " + output.Plural(c.withoutValue, "dead letter") + " without a value that a query can ask for"
	omitted := "Not included: " + output.Plural(c.omitted, "dead letter") + " that an earlier result has left out. Decide about each"

	return g.Group{
		scanNotes(c.scan),
		g.If(c.younger > 0, warningBox(younger)),
		g.If(c.withoutValue > 0, warningBox(withoutValue)),
		g.If(c.omitted > 0, warningBox(omitted)),
	}
}
