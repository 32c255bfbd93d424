package console

import (
	"context"
	"net/http"
	"strconv"
	"strings"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"rabbitonce/dedup"
	"rabbitonce/proxy/deadletters"
	"rabbitonce/proxy/deadletters/letter"
	"rabbitonce/proxy/output"
	"rabbitonce/proxy/status/failure"
)

// deadLetterPage shows one dead letter with its actions.
type deadLetterPage struct {
	queue         *queue
	detail        deadletters.Detail
	editor        editor
	returnWarning string // for the editor: see deadletters.Queue.ReturnWarning
}

// requestedDeadLetter returns the queue and the dead letter that a request names.
func (c *Console) requestedDeadLetter(r *http.Request) (*queue, letter.Name, error) {
	q, err := c.requestedQueue(r)
	if err != nil {
		return nil, letter.Name{}, err
	}

	name, err := letter.ParseName(r.Form.Get("name"))
	return q, name, err
}

// showDeadLetter finds one dead letter in its queue and shows it in full.
func (c *Console) showDeadLetter(w http.ResponseWriter, r *http.Request) error {
	q, name, err := c.requestedDeadLetter(r)
	if err != nil {
		return err
	}

	read := func(ctx context.Context, onProgress deadletters.ProgressFunc) (view, error) {
		detail, err := q.deadLetters.Show(ctx, name, onProgress)
		if err != nil {
			return nil, err
		}

		if detail.ID == "" && detail.Edit.Refusal == "" {
			sameBody, err := q.sameBodyWarnings(ctx, name, onProgress)
			if err != nil {
				return nil, err
			}
			detail.Edit.Risks = append(detail.Edit.Risks, sameBody...)
		}

		page := &deadLetterPage{queue: q, detail: detail, editor: editorFor(detail.Body)}
		page.detail.Body.Content = nil // the task keeps the page, and must not keep a large body in memory
		if detail.Edit.Refusal == "" { // only the editor shows this warning
			page.returnWarning = q.deadLetters.ReturnWarning(ctx)
		}

		return page.screen, nil
	}

	return c.readAndShow(w, r, "Reading "+q.deadLetters.DeadLetterQueue(), read)
}

// sameBodyWarnings names the other dead letters without an ID that have the body of this one. Its edit then needs a confirmation.
func (q *queue) sameBodyWarnings(ctx context.Context, name letter.Name, onProgress deadletters.ProgressFunc) ([]string, error) {
	selected, _, err := q.deadLetters.Select(ctx, letter.Selector{Names: letter.Names{name: true}}, onProgress)
	if err != nil {
		return nil, err
	}
	return q.deadLetters.SameBodyWarnings(ctx, selected, onProgress)
}

// url returns the address of another page about this dead letter.
func (p *deadLetterPage) url(path string) string { return p.queue.deadLetterURL(path, p.detail.Name) }

// screen shows the dead letter's cause, body, properties and record.
func (p *deadLetterPage) screen(lastAction *actionResult) screen {
	detail := &p.detail
	title := output.DisplayID(detail.ID)
	subtitle := g.Group{reasonTag(detail.Reason, detail.Status), g.Text(formatAge(detail.DeadAt))}

	body := g.Group{
		h.Div(h.Class("spread lead"), heading(markWarning, title, subtitle), p.buttons()),
		warningBox(p.queue.unconfirmed.warning(letter.Names{detail.Name: true})),
		p.causeCard(),
		p.bodyCard(lastAction),
		p.propertiesCard(),
		g.If(detail.RecordProblem != "", sideNote("Its record could not be read: "+detail.RecordProblem+".")),
	}
	if detail.Record != nil {
		body = append(body, p.recordCard())
	}

	groupURL := withQuery(p.queue.listURL(), "group", detail.Group)
	return screen{
		title:       title,
		body:        body,
		breadcrumbs: []g.Node{p.queue.link(), h.A(h.Href(groupURL), g.Text("Same cause"))},
		searchIn:    selection{queue: p.queue},
	}
}

// buttons offers the actions that apply to the dead letter.
func (p *deadLetterPage) buttons() g.Node {
	confirmURL := func(action bulkAction) string {
		return withQuery(p.url("confirm"), "do", action.name)
	}

	return buttonRow(
		g.If(p.detail.CanBeDone, button(confirmURL(doneAction), doneAction.label)),
		button(confirmURL(retryAction), retryAction.label),
		button(confirmURL(discardAction), discardAction.label),
		button(p.url("export"), "Export"),
	)
}

// causeCard explains why the message was dead-lettered.
func (p *deadLetterPage) causeCard() g.Node {
	response := strings.TrimSpace(p.detail.Response)
	causeIsExtract := response != "" && response != p.detail.Cause

	return h.Section(h.Class("card"),
		h.H2(g.Text("What happened")),
		p.explanation(),
		g.If(p.detail.NotFound && !p.awaitsRetry(), h.P(g.Text("An outcome was unknown, but no search has found its work."))),
		g.If(causeIsExtract, quotation("Cause", p.detail.Cause)),
		quotation("The service's answer", p.detail.Response),
		quotation("Error", p.detail.Error),
	)
}

// awaitsRetry reports whether the outcome is unknown, but the search makes a look into the service needless.
func (p *deadLetterPage) awaitsRetry() bool {
	return isUnknownOutcome(p.detail.Reason) && p.detail.NotFound && p.queue.deadLetters.Searches()
}

// explanation says what to do. If the ID is done, that replaces the advice to correct or retry the message. The advice
// for a conflict or an unknown outcome still holds.
func (p *deadLetterPage) explanation() g.Node {
	if p.awaitsRetry() {
		return h.P(g.Text(failure.RetryIfNotFound))
	}

	byReason := h.P(g.Text(failure.ExplainReason(p.detail.Reason)))

	record := p.detail.Record
	if record == nil || record.DoneAt == nil {
		return byReason
	}

	done := "A message with this ID succeeded at " + formatTime(*record.DoneAt) + " UTC. " +
		"If that was a correction or a duplicate of this one, discard this dead letter: a new ID would repeat the work."
	isConflict := strings.HasPrefix(p.detail.Reason, dedup.ReasonConflict.String())

	return g.Group{h.P(g.Text(done)), g.If(isConflict || isUnknownOutcome(p.detail.Reason), byReason)}
}

// recordCard leaves the count of attempts to the dead letter, if that has one. The record also counts a last claim that
// has only searched.
func (p *deadLetterPage) recordCard() g.Node {
	record := *p.detail.Record
	if p.detail.Attempts == 0 {
		return recordCard(record)
	}
	return recordCardWith(record, letter.Field{Name: "Unknown outcomes", Value: strconv.Itoa(record.Unknown)})
}

// quotation shows a text verbatim below a title. It is nil if the text is empty.
func quotation(title, text string) g.Node {
	if text == "" {
		return nil
	}

	return g.Group{h.H3(g.Text(title)), preformatted(title, text)}
}

// bodyCard shows the body with a download link, and below it the editor.
func (p *deadLetterPage) bodyCard(lastAction *actionResult) g.Node {
	body := p.detail.Body

	caption := output.Plural(body.Size, "byte")
	if body.Unpacked != "" {
		caption += ", unpacked from " + body.Unpacked
	}
	if body.Truncated {
		caption += "; only the beginning is shown"
	}

	return h.Section(h.Class("card body"),
		h.Div(h.Class("spread"),
			h.H2(g.Text("Body")),
			h.Small(g.Text(caption+" · "), h.A(h.Href(p.url("body")), g.Text("Download"))),
		),
		g.If(body.Problem != "", sideNote(output.Sentence(body.Problem))),
		preformatted("Body", body.Readable()),
		g.Map(p.detail.Edit.Risks, warningBox),
		p.editSection(lastAction),
	)
}

// propertiesCard shows the dead letter's name and time, and the properties and headers of its message.
func (p *deadLetterPage) propertiesCard() g.Node {
	detail := &p.detail

	properties := []letter.Field{
		{Name: "name", Value: detail.Name.String()},
		{Name: "dead at", Value: formatTime(detail.DeadAt) + " UTC"},
	}
	if detail.Attempts > 0 { // 0 means unknown
		properties = append(properties, letter.Field{Name: "attempts", Value: strconv.Itoa(detail.Attempts)})
	}
	properties = append(properties, detail.Properties...)

	return h.Section(h.Class("card"),
		h.H2(g.Text("Properties")),
		fieldList("fields raw", properties),
		g.If(len(detail.Headers) > 0, g.Group{
			h.H2(g.Text("Headers")),
			fieldList("fields raw", detail.Headers),
		}),
		g.If(detail.LeftOut != "", sideNote("These headers did not fit into the dead letter: "+detail.LeftOut)),
	)
}
