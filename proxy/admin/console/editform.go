package console

import (
	"context"
	"net/http"
	"strconv"
	"strings"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"rabbitonce/proxy/deadletters"
	"rabbitonce/proxy/deadletters/letter"
	"rabbitonce/proxy/output"
	"rabbitonce/proxy/output/remedy"
)

// The height of the editor, in lines.
const (
	minEditorRows = 4
	maxEditorRows = 24
)

const reformatWarning remedy.Text = "an edit here also changes line breaks or escapes elsewhere in the body. " +
	"The JSON values stay the same. To keep every other byte, use `rabbitonce dead-letters edit`"

// draft is the editor's text of an edit that was not sent.
type draft struct {
	text      string
	searchURL string // lists the dead letters with the same ID; "" if there is no ID
}

// draftSection shows what the operator has typed, on a page that has no editor for it. It is nil without a draft.
func (r *actionResult) draftSection() g.Node {
	if r == nil || r.draft == nil || r.draft.text == "" {
		return nil
	}

	return h.Section(h.Class("card"),
		h.H2(g.Text("Your version")),
		preformatted("Your version", r.draft.text),
		g.If(r.draft.searchURL != "", buttonRow(button(r.draft.searchURL, "Find dead letters with this ID"))),
	)
}

// editSection shows the editor, or explains why the dead letter cannot be edited here.
func (p *deadLetterPage) editSection(lastAction *actionResult) g.Node {
	rule := p.detail.Edit
	if rule.Refusal != "" {
		return g.Group{sideNote("It cannot be corrected: " + output.Sentence(rule.Refusal)), lastAction.draftSection()}
	}

	// A body that is not editable can still be sent unchanged under a new ID.
	if p.editor.editable || rule.NewID != "" {
		return p.editForm(lastAction)
	}

	return h.P(h.Class("aside"),
		g.Text("This body is too large for the editor, or is not plain text. "+
			"Download it, and send a corrected file with "),
		h.Code(g.Text(p.queue.editCommand(p.detail.Name))),
		g.Text("."),
	)
}

// editForm shows the editor, collapsed. After a failed edit, it is open and has the text that the operator typed.
func (p *deadLetterPage) editForm(lastAction *actionResult) g.Node {
	text := p.editor.text
	editFailed := lastAction != nil && lastAction.draft != nil
	if editFailed {
		text = lastAction.draft.text
	}

	rule := p.detail.Edit
	label := "Correct and retry"
	effect := "It is sent under the same ID, and this dead letter is removed."
	if rule.NewID != "" {
		label = "Send under a new ID"
		effect = "It is sent under a new ID, with " + rule.NewID + " in " + rule.Place + ", and this dead letter is removed."
	}

	form := h.Form(h.Method("post"), h.Action(withQuery(p.url("edit"), "id", p.detail.ID)),
		ignoreEnter(),
		pageField(),
		g.If(p.editor.editable, bodyTextArea(text)),
		g.If(p.editor.reformats, warningBox(reformatWarning.WithEnvFile(p.queue.envFile).String())),
		warningBox(p.returnWarning),
		warningBox(rule.Caution),
		g.If(!p.queue.saveOriginals, p.originalDownload()),
		g.If(len(rule.Risks) > 0, p.risksCheckBox()),
		buttonRow(
			h.Button(h.Class("primary"), h.Aria("keyshortcuts", "Control+Enter"), g.Text("Send")),
			button(p.queue.listURL(), "Cancel"),
			h.Small(g.Text(effect)),
		),
	)

	return h.Details(h.ID("editor"), g.If(editFailed, g.Attr("open")),
		h.Summary(h.Class("button"), g.Text(label)),
		form,
	)
}

// originalDownload offers the export that a console without a writable folder cannot save.
func (p *deadLetterPage) originalDownload() g.Node {
	return buttonRow(
		button(p.url("export"), "Save the original"),
		h.Small(g.Text("This console cannot write a backup. To keep the original, download it before you send.")),
	)
}

// bodyTextArea returns the field in which the operator edits the body. Its height follows the text, within limits.
func bodyTextArea(text string) g.Node {
	rows := strings.Count(text, "\n") + 2 // all lines, and a spare one
	rows = max(rows, minEditorRows)
	rows = min(rows, maxEditorRows)

	return h.Textarea(
		h.Name("body"),
		h.Aria("label", "Corrected body"),
		g.Attr("spellcheck", "false"),
		h.Rows(strconv.Itoa(rows)),
		g.Text("\n"+text), // HTML drops a first line break
	)
}

// risksCheckBox makes the operator accept the risks that the page shows above the editor.
func (p *deadLetterPage) risksCheckBox() g.Node {
	wish := "this message processed as a new event"
	if p.detail.NotFound {
		wish = "the correction sent"
	}

	return h.P(h.Label(
		h.Input(h.Type("checkbox"), h.Name("confirmed"), h.Value("1"), h.Required()),
		g.Text(" I have read the warning above, and want "+wish),
	))
}

// editCommand returns the command line that replaces the body of a dead letter with a file.
func (q *queue) editCommand(name letter.Name) string {
	return q.command("dead-letters edit", name.String(), "--file", "FILE")
}

// startEdit sends the corrected message from the editor's form. If that fails, the browser returns to the editor.
func (c *Console) startEdit(w http.ResponseWriter, r *http.Request) error {
	q, name, err := c.requestedDeadLetter(r)
	if err != nil {
		return err
	}

	typed := &draft{text: crlfToLF(r.PostForm.Get("body"))}
	if id := r.Form.Get("id"); id != "" {
		typed.searchURL = withQuery(q.listURL(), "text", id)
	}

	correction := deadletters.Correction{Confirmed: r.PostForm.Has("confirmed")}
	if r.PostForm.Has("body") { // otherwise only the ID changes
		correction.Revise = func(body letter.Body) []byte { return editorFor(body).bodyFor(typed.text) }
	}
	if q.saveOriginals {
		correction.BackupPath = q.deadLetters.BackupName("edited")
	}

	edit := func(ctx context.Context, onProgress deadletters.ProgressFunc) *actionResult {
		edited, err := q.deadLetters.Edit(ctx, name, correction, onProgress)
		q.unconfirmed.add(edited.Unconfirmed)

		result := &actionResult{
			title:    "Sent " + output.DisplayID(edited.ID) + " to " + q.Name,
			notes:    edited.Notes,
			err:      err,
			nextURL:  q.listURL(),
			outcomes: []link{q.outcomeLink(edited.ID)},
		}
		if len(edited.SameBody) > 0 {
			result.outcomes = append(result.outcomes, q.discardTwinsLink(edited.SameBody))
		}
		if edited.Changed > 0 {
			return result
		}

		result.nextURL = q.deadLetterURL("letter", name)
		result.draft = typed
		result.title = "The correction may have been sent"
		if len(edited.Unconfirmed) == 0 {
			result.title = "The dead letter was not replaced"
			result.notes = nil
			result.outcomes = nil
		}
		return result
	}

	return c.startAction(w, r, "Sending the corrected message", edit)
}

// discardTwinsLink offers to discard the dead letters that have the body of a message without an ID that was just sent.
func (q *queue) discardTwinsLink(twins []letter.Name) link {
	var names []string
	for _, name := range twins[:min(len(twins), maxListed)] {
		names = append(names, name.String())
	}

	return link{
		address: selection{queue: q}.url("confirm", "do", discardAction.name, "name", strings.Join(names, ",")),
		text:    withCount("If they are the same message, discard the other %s now", len(names)),
	}
}
