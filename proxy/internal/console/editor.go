package console

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/internal/deadletters"
	"rabbitonce/proxy/internal/deadletters/letter"
)

// The ways in which the text of the editor becomes a body again.
const (
	layoutOneLine = "one-line" // JSON that was indented for the editor
	layoutCRLF    = "crlf"
)

// editor is a body as a text area can hold it. A browser changes line breaks, and the page escapes invisible characters.
type editor struct {
	possible bool
	text     string // with \n
	layout   string
}

func editorFor(b deadletters.Body) editor {
	if b.Cut || b.Form == letter.FormHex {
		return editor{}
	}
	content := string(b.Content)
	e := editor{text: strings.ReplaceAll(content, "\r\n", "\n")}
	switch lines, crlf := strings.Count(content, "\n"), strings.Count(content, "\r\n"); {
	case b.Form == letter.FormJSON && !strings.Contains(strings.TrimSpace(content), "\n"):
		e.text, e.layout = b.Text, layoutOneLine
	case crlf > 0 && crlf < lines && b.Form != letter.FormJSON:
		return editor{}
	case crlf > 0:
		e.layout = layoutCRLF
	}
	var escaped strings.Builder
	_, _ = answer.EscapingWriter{To: &escaped}.Write([]byte(e.text))
	if escaped.String() != e.text && (b.Form != letter.FormJSON || !json.Valid([]byte(escaped.String()))) { // JSON keeps its meaning
		return editor{}
	}
	e.possible, e.text = true, escaped.String()
	return e
}

func digest(text string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(text))) }

// editedBody returns the body that a form asks for, or nil for the original bytes.
func editedBody(form url.Values) []byte {
	text := strings.ReplaceAll(form.Get("body"), "\r\n", "\n")
	var compact bytes.Buffer
	switch layout := form.Get("layout"); {
	case !form.Has("body") || digest(text) == form.Get("shown"):
		return nil
	case layout == layoutOneLine && json.Compact(&compact, []byte(text)) == nil:
		return compact.Bytes()
	case layout == layoutCRLF:
		text = strings.ReplaceAll(text, "\n", "\r\n")
	}
	return append([]byte{}, text...)
}

// editForm is closed, unless an edit has just failed: then it has what was typed.
func (p *letterPage) editForm(after *outcome) g.Node {
	rule, e := p.Edit, p.editor
	switch {
	case rule.Refusal != "":
		return h.P(h.Class("aside"), g.Text("It cannot be corrected: "+answer.Sentence(rule.Refusal)))
	case !e.possible && rule.NewID == "":
		return h.P(h.Class("aside"), g.Text("This body is too large for the editor, or is not plain text. Download it, and send a corrected file with "),
			h.Code(g.Text(p.queue.editCommand(p.Name))), g.Text("."))
	}
	text, failed := e.text, after != nil && after.draft != nil
	if failed {
		text = *after.draft
	}
	summary, effect := "Correct and retry", "It is sent under the same ID, and this dead letter is removed."
	if rule.NewID != "" {
		summary, effect = "Send under a new ID", "It is sent under the ID "+rule.NewID+" ("+rule.Place+"), and this dead letter is removed."
	}
	return h.Details(h.ID("editor"), g.If(failed, g.Attr("open")),
		h.Summary(h.Class("button"), g.Text(summary)),
		h.Form(h.Method("post"), h.Action(p.queue.about("/edit", p.Name)), hidden("layout", e.layout, "shown", digest(e.text)),
			g.If(e.possible, h.Textarea(h.Name("body"), h.Aria("label", "Corrected body"), g.Attr("spellcheck", "false"),
				h.Rows(strconv.Itoa(min(max(strings.Count(text, "\n")+2, 4), 24))), g.Text("\n"+text))), // HTML drops a first line break
			note(p.warning),
			note(rule.Caution),
			g.If(len(rule.Risks) > 0, confirmRisks()),
			h.P(h.Class("buttons"), h.Button(h.Class("primary"), h.Aria("keyshortcuts", "Control+Enter"), g.Text("Send")), h.Small(g.Text(effect)))))
}

// confirmRisks refers to the risks that the page shows above the editor.
func confirmRisks() g.Node {
	return h.P(h.Label(
		h.Input(h.Type("checkbox"), h.Name("confirmed"), h.Value("1"), h.Required()),
		g.Text(" I have read the warning above, and want this message processed as a new event")))
}

func (q *queue) editCommand(name deadletters.Name) string {
	options := []string{"--file", "FILE"}
	if from := q.letters.DeadLetterQueue(); from != q.DeadLetterQueue {
		options = append(options, "--from", from)
	}
	return answer.Command("dead-letters edit", []string{q.Name, name.String()}, options...)
}

func (c *Console) edit(w http.ResponseWriter, r *http.Request) error {
	q, name, err := c.letterOf(r)
	if err != nil {
		return err
	}

	correction := deadletters.Correction{
		Body:      editedBody(r.PostForm),
		Confirmed: r.PostForm.Has("confirmed"),
	}
	draft := strings.ReplaceAll(r.PostForm.Get("body"), "\r\n", "\n")
	_, err = c.startAction(w, r, "Sending the corrected message", func(ctx context.Context, watch deadletters.Watch) *outcome {
		edited, err := q.letters.Edit(ctx, name, correction, watch)
		if edited.Changed == 0 {
			return &outcome{title: "The dead letter was not replaced", err: err, next: q.about("/letter", name), draft: &draft}
		}
		return &outcome{title: "Sent " + answer.DisplayID(edited.ID) + " to " + q.Name, notes: edited.Notes, err: err, next: q.address()}
	})
	return err
}
