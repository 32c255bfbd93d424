package console

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"net/http"
	"strconv"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"rabbitonce/proxy/deadletters"
	"rabbitonce/proxy/deadletters/reader"
	"rabbitonce/proxy/output"
)

// actionFunc changes dead letters, or brings retries forward. It runs as a task, and never returns nil.
type actionFunc func(context.Context, deadletters.ProgressFunc) *actionResult

// actionResult is what an action has done.
type actionResult struct {
	title   string
	notes   []string
	err     error
	nextURL string // the page above which the result is shown
	draft   *draft // set if an edit was not sent

	outcomes []link // set if messages were sent, or may have been
	missing  []link // to the outcomes of dead letters that were not in the queue
}

// hasSent reports whether messages were sent, or may have been. r may be nil.
func (r *actionResult) hasSent() bool { return r != nil && len(r.outcomes) > 0 }

// startPlan starts a plan that the operator has confirmed.
func (c *Console) startPlan(w http.ResponseWriter, r *http.Request) error {
	p, err := c.plans.byID(r.PostForm.Get("plan"))
	if err != nil {
		return err
	}

	p.mu.Lock()
	defer p.mu.Unlock()

	rate := p.queue.deadLetters.DefaultRate()
	if r.PostForm.Has("rate") {
		rate, err = strconv.ParseFloat(r.PostForm.Get("rate"), 64)
		if err != nil || rate <= 0 {
			return output.Usagef("the rate must be a number above 0: go back and correct it")
		}
	}

	// Remove only what was exported, unless the operator has chosen to do without an export.
	target := export{Selection: p.selected}
	if p.needsExport() && !r.PostForm.Has("unsaved") {
		if p.exported.Count == 0 {
			return output.RefusedError{Text: "nothing was changed: " +
				"go back and download the export first, or tick “" + p.action.label + " without an export”"}
		}
		target = p.exported
	}

	run := func(ctx context.Context, onProgress deadletters.ProgressFunc) *actionResult {
		return p.execute(ctx, target, rate, onProgress)
	}
	return c.startAction(w, r, withCount(p.action.progressTitle, target.Count), run)
}

// pageField makes a form differ from the same form on another page. See startAction.
func pageField() g.Node { return hiddenFields("page", rand.Text()) }

// startAction runs an action as a task, and redirects the browser to its progress. The action continues if the browser
// leaves. A form that is submitted again unchanged, as by a double click, leads to the same action.
func (c *Console) startAction(w http.ResponseWriter, r *http.Request, title string, run actionFunc) error {
	form := sha256.Sum256([]byte(r.URL.Path + "?" + r.Form.Encode()))
	t := &task{kind: actionTask, url: "action", title: title, form: string(form[:])}

	started, err := c.tasks.start(t, func(ctx context.Context) error {
		t.result = run(ctx, t.setProgress)
		return t.result.err
	})
	if err != nil {
		return err
	}

	redirect(w, started.resultURL())
	return nil
}

// showAction shows the progress of an action. Once the action has ended, it redirects to the page with the result.
func (c *Console) showAction(w http.ResponseWriter, r *http.Request) error {
	t := c.tasks.byID(r.Form.Get("task"))
	if t == nil || t.kind != actionTask {
		return output.NotFoundError{Text: "this action has ended: the console's terminal shows what it did"}
	}

	finished := c.tasks.await(r.Context(), t, progressDelay)
	if !finished {
		c.render(w, r, c.progressScreen(t, t.resultURL()))
		return nil
	}

	redirect(w, withQuery(t.result.nextURL, "after", t.id))
	return nil
}

// lastActionResult returns the result of the action that led to a request, or nil. The parameter "after" names its task.
func (c *Console) lastActionResult(r *http.Request) *actionResult {
	t := c.tasks.byID(r.URL.Query().Get("after"))
	if t == nil || !t.isDone() {
		return nil
	}

	return t.result
}

// banner shows the result at the top of a page. It returns nil if r is nil, as on a page that follows no action.
func (r *actionResult) banner() g.Node {
	if r == nil {
		return nil
	}

	resultMark := markOK
	if r.err != nil {
		resultMark = markWarning
	}

	problem := output.ErrText(r.err)
	if errors.Is(r.err, reader.ErrInterrupted) {
		problem = "cancelled: nothing is lost, and the others stay"
	}

	paragraphs := g.Group{h.P(h.B(g.Text(r.title)))}
	for _, note := range r.notes {
		paragraphs = append(paragraphs, h.P(g.Text(output.Sentence(note))))
	}
	for _, outcome := range r.outcomes {
		paragraphs = append(paragraphs, h.P(h.A(h.Href(outcome.address), g.Text(outcome.text))))
	}
	paragraphs = append(paragraphs, missingList(r.missing))
	if problem != "" { // last, because the notes say what to do
		paragraphs = append(paragraphs, h.P(h.Class("lines"), g.Text(output.Sentence(problem))))
	}

	return h.Section(h.Class("outcome "+resultMark.class), h.Role("status"), resultMark.icon(), h.Div(paragraphs))
}

// missingList names the dead letters that an action did not find, as when another operator was quicker.
func missingList(links []link) g.Node {
	item := func(outcome link) g.Node { return h.Li(h.A(h.Href(outcome.address), g.Text(outcome.text))) }

	return g.If(len(links) > 0, g.Group{
		h.P(g.Text("These were no longer in the queue, so this action has not touched them. Open each to see what became of it:")),
		h.Ul(h.Class("values"), g.Map(links, item)),
	})
}
