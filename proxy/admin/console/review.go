package console

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"strings"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"rabbitonce/proxy/deadletters"
	"rabbitonce/proxy/deadletters/letter"
	"rabbitonce/proxy/output"
	"rabbitonce/proxy/status/failure"
)

const orderCaution = "the queue has ORDERING, so these may not overtake the others. Settle those first"

// reviewPage shows what a pasted result allows: to remove the dead letters that it has, or if it has none, to retry all.
type reviewPage struct {
	*comparison
	answer *letter.Values

	plan     *plan
	cautions []string // may include empty texts
	blocked  bool     // the plan cannot be confirmed yet
	scan     deadletters.Scan
}

// showReview compares the dead letters with the pasted list.
func (c *Console) showReview(w http.ResponseWriter, r *http.Request) error {
	begun, err := c.comparisons.byID(r.Form.Get("comparison"))
	if err != nil {
		return err
	}

	page := &reviewPage{comparison: begun, answer: begun.answer.Load()}
	if page.answer == nil {
		redirect(w, begun.url("paste"))
		return nil
	}

	read := func(ctx context.Context, onProgress deadletters.ProgressFunc) (view, error) {
		err := page.read(ctx, onProgress)
		if errors.As(err, new(deadletters.DamagedListError)) {
			return func(*actionResult) screen { return page.damagedScreen(err) }, nil
		}

		if err == nil && page.plan.selected.Count > 0 && !page.blocked {
			c.plans.add(page.plan)
		}
		return page.screen, err
	}
	return c.readAndShow(w, r, "Comparing the dead letters with your list", read)
}

func (p *reviewPage) read(ctx context.Context, onProgress deadletters.ProgressFunc) error {
	if err := p.readFound(ctx, onProgress); err != nil {
		return err
	}
	if p.scan.List.Verdict == deadletters.VerdictNone {
		return p.readMissing(ctx, onProgress)
	}
	return nil
}

// readFound plans to remove the dead letters whose values are in the pasted list.
func (p *reviewPage) readFound(ctx context.Context, onProgress deadletters.ProgressFunc) (err error) {
	q := p.list.queue
	selector := p.selection.selector
	selector.List = p.answer

	action := q.actionForFinishedWork()
	var preview deadletters.DonePreview
	if action == doneAction {
		preview, p.scan, err = q.deadLetters.PreviewDone(ctx, selector, onProgress)
	} else {
		preview.Accepted, p.scan, err = q.deadLetters.SelectDone(ctx, selector, onProgress)
	}
	if err != nil {
		return err
	}

	list := p.scan.List
	p.found.Store(&list.Found)
	p.plan = newPlan(action, q, preview.Accepted, p.url("rest"))
	p.cautions = refusalsOf(preview)

	if len(p.values) > 1 && len(list.Found) == len(p.values) {
		p.cautions = append(p.cautions, "your list has every value: check that it is the query's result, and not what you copied")
	}
	if list.Verdict == deadletters.VerdictOutdated {
		p.cautions = append(p.cautions, "the dead letters have changed since you copied the values, so the query may not cover them")
	}
	return nil
}

// readMissing plans to retry the dead letters for which the query has found nothing.
func (p *reviewPage) readMissing(ctx context.Context, onProgress deadletters.ProgressFunc) error {
	q := p.list.queue
	selector := p.selection.selector
	selector.List = p.answer
	selector.Except = true

	selector, err := q.deadLetters.ForRetry(ctx, selector)
	if err != nil {
		return err
	}
	isOrdered := selector.Guard.Ordered
	selector.Guard.Ordered = false // the group is shown even while it cannot be retried

	rest, scan, err := q.deadLetters.Select(ctx, selector, onProgress)
	if err != nil {
		return err
	}

	p.scan = scan
	p.plan = newPlan(retryAction, q, rest, p.list.url("queue"))
	p.plan.isMissing = true
	p.cautions = []string{q.unconfirmed.warning(rest.Names), q.deadLetters.ReturnWarning(ctx)}
	p.blocked = isOrdered && scan.CountLeftOut() > 0
	if p.blocked {
		p.cautions = append(p.cautions, orderCaution)
	}
	return nil
}

func (p *reviewPage) screen(*actionResult) screen {
	count := p.plan.selected.Count
	title := "Review " + output.Plural(count, "dead letter")
	if count == 0 {
		title = "Your list settles no dead letter"
	}

	subtitle := "Step 3 of 3. The next query then asks for the rest."
	card := p.card("Your application has their work", h.P(g.Text("Their values are in your list.")))
	if p.plan.action == retryAction {
		subtitle = "The query has found none of the values."
		card = p.card("Their work is missing", p.emptyResult())
	}

	leadsOn := count == 0 && p.plan.action != retryAction // otherwise the action does
	return p.list.comparisonScreen(markQuestion, title, subtitle,
		scanNotes(p.scan),
		warningBox(p.answer.Warning),
		card,
		g.Map(p.scan.LeftOut, p.leftOutCard),
		buttonRow(
			g.If(leadsOn, primaryButton(p.url("rest"), "Ask for the rest")),
			button(p.list.url("queue"), "Back to the list"),
			button(p.url("paste"), "Paste another list"),
		),
	)
}

func (p *reviewPage) damagedScreen(problem error) screen {
	return p.list.comparisonScreen(markWarning, "Your list is damaged", "It cannot show whose work is done.",
		warningBox(problem.Error()),
		buttonRow(primaryButton(p.url("paste"), "Paste another list"), button(p.list.url("queue"), "Back to the list")),
	)
}

// emptyResult shows the result on which the retry rests.
func (p *reviewPage) emptyResult() g.Node {
	lines := strings.Join(p.answer.Outline, "\n")

	return g.Group{
		g.If(lines == "", h.P(g.Text("The result is empty."))),
		g.If(lines != "", preformatted("The result", lines)),
		h.P(g.Text(failure.BeforeRetryingTheRest)),
	}
}

// card lists every dead letter of the plan, with the form that confirms it.
func (p *reviewPage) card(title string, explanation g.Node) g.Node {
	selected := p.plan.selected
	if selected.Count == 0 {
		return g.Map(p.cautions, warningBox)
	}

	item := func(member deadletters.Member) g.Node { return h.Li(memberLabel(member)) }

	return h.Section(h.Class("card group"),
		h.H2(g.Text(title+": "+output.Number(selected.Count))),
		explanation,
		h.Ul(h.Class("values"), g.Map(selected.Members, item)),
		sideNote(p.plan.effect()),
		g.Map(p.cautions, warningBox),
		g.If(!p.blocked, p.plan.form(nil)),
	)
}

// leftOutCard links to dead letters that the plan does not have.
func (p *reviewPage) leftOutCard(leftOut letter.LeftOut) g.Node {
	var items g.Group
	for _, dead := range p.scan.List.LeftOut {
		if dead.Doubt == leftOut.Doubt {
			items = append(items, h.Li(h.A(h.Href(p.list.queue.deadLetterURL("letter", dead.Name)), memberLabel(dead.Member))))
		}
	}

	return h.Section(h.Class("card"),
		h.H2(g.Text("Left out: "+output.Number(leftOut.Count))),
		h.P(g.Text(output.Sentence(leftOut.Advice))),
		h.Ul(h.Class("values"), items),
	)
}

// memberLabel shows the value of a dead letter, or its ID if it has none.
func memberLabel(member deadletters.Member) g.Node {
	return g.Text(output.DisplayID(output.ListedID(cmp.Or(member.Value, member.ID))))
}
