package console

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"rabbitonce/dedup"
	"rabbitonce/proxy/deadletters"
	"rabbitonce/proxy/deadletters/letter"
	"rabbitonce/proxy/deadletters/reader"
	"rabbitonce/proxy/output"
	"rabbitonce/proxy/status/failure"
)

// confirmPage asks the operator to confirm a plan.
type confirmPage struct {
	action    bulkAction
	selection        // as requested
	expected  int    // how many dead letters the previous page showed; 0 if unknown
	fromPage  string // the number of that page in its list; may be ""

	// Set by Console.createPlan.
	plan     *plan // nil if count is 0
	count    int
	refused  int      // selected, but left out of the plan
	cautions []string // what the action would refuse, repeat or risk; may include empty texts
	scan     deadletters.Scan
	listed   []deadletters.Summary // nil unless the page lists more than the sample
	sample   deadletters.Sample
	overview deadletters.Overview // zero if the sample has all, or the queue is too long for another pass
}

// showConfirmation creates a plan for the selected dead letters, and asks the operator to confirm it.
func (c *Console) showConfirmation(w http.ResponseWriter, r *http.Request) error {
	selected, err := c.requestedSelection(r)
	if err != nil {
		return err
	}
	action, err := bulkActionNamed(r.Form.Get("do"))
	if err != nil {
		return err
	}

	// The previous page sends either the number of dead letters that it showed, or the names that were ticked.
	shown, _ := strconv.Atoi(r.Form.Get("seen")) // 0 if it is missing
	page := &confirmPage{
		action:    action,
		selection: selected,
		expected:  max(shown, len(selected.selector.Names)),
		fromPage:  r.Form.Get("page"),
	}

	read := func(ctx context.Context, onProgress deadletters.ProgressFunc) (view, error) {
		err := c.createPlan(ctx, page, onProgress)
		return page.screen, err
	}
	return c.readAndShow(w, r, "Counting the dead letters", read)
}

// createPlan reads the names of the selected dead letters, saves them as a plan, and completes the page that confirms it.
func (c *Console) createPlan(ctx context.Context, page *confirmPage, onProgress deadletters.ProgressFunc) error {
	selected, scan, err := page.readSelection(ctx, page.selector, onProgress)
	if errors.Is(err, deadletters.ErrBreaksOrder) {
		page.expected = 0 // none is selected, so there is no number to compare
		page.cautions = []string{err.Error()}
	} else if err != nil {
		return err
	}

	page.count = selected.Count
	page.scan = scan

	if selected.Count == 0 {
		return nil
	}
	if page.action == retryAction {
		page.cautions = page.retryCautions(ctx, selected)
	}
	if err := page.readContents(ctx, selected.Names, onProgress); err != nil {
		return err
	}

	page.plan = newPlan(page.action, page.queue, selected, page.listURL("", page.ticks.without(selected.Names)))
	c.plans.add(page.plan)
	return nil
}

// retryCautions says how a retry of the selected dead letters can repeat work, or lose them.
func (p *confirmPage) retryCautions(ctx context.Context, selected deadletters.Selection) []string {
	cautions := []string{selected.RetryWarning(), p.queue.unconfirmed.warning(selected.Names), p.queue.deadLetters.ReturnWarning(ctx)}
	if slices.Contains(p.selector.Reasons, dedup.ReasonConflict.String()) {
		cautions = append(cautions, failure.ExplainReason(dedup.ReasonConflict.String()))
	}
	return cautions
}

// readContents reads what the dead letters of the plan consist of.
func (p *confirmPage) readContents(ctx context.Context, names letter.Names, onProgress deadletters.ProgressFunc) (err error) {
	planned := letter.Selector{Names: names, Text: p.selector.Text}
	p.sample, err = p.queue.deadLetters.Sample(ctx, planned, onProgress)
	if err != nil || p.count <= len(p.sample.Examples) {
		return err
	}

	isJudgedOneByOne := p.selector.Names != nil || p.action == doneAction
	if isJudgedOneByOne {
		const offset = 0
		listing, err := p.queue.deadLetters.List(ctx, planned, offset, maxListed, onProgress)
		if err != nil {
			return err
		}
		p.listed = listing.DeadLetters
	}

	if p.scan.Read <= maxForSecondPass {
		p.overview, err = p.queue.deadLetters.Groups(ctx, planned, onProgress)
	}
	return err
}

// shown returns the dead letters that the page lists.
func (p *confirmPage) shown() []deadletters.Summary {
	if p.listed != nil {
		return p.listed
	}
	return p.sample.Examples
}

// backURL returns the list as the operator has left it.
func (p *confirmPage) backURL() string { return p.listURL(p.fromPage, p.ticks) }

// listURL returns a page of the list from which single dead letters were chosen. After an action on a whole list, that
// would be empty, so the result is then the queue's list.
func (p *confirmPage) listURL(number string, ticked ticks) string {
	if p.selector.Names == nil {
		return p.queue.listURL()
	}
	return p.url("queue", "page", number, "ticks", ticked.String())
}

// readSelection returns the dead letters for the plan. It leaves out those that cannot be marked as done, and adds the
// reasons to the page.
func (p *confirmPage) readSelection(
	ctx context.Context, selector letter.Selector, onProgress deadletters.ProgressFunc,
) (deadletters.Selection, deadletters.Scan, error) {
	if p.action == retryAction {
		return p.readRetry(ctx, selector, onProgress)
	}
	if p.action == discardAction {
		return p.queue.deadLetters.SelectDiscard(ctx, selector, onProgress)
	}

	preview, scan, err := p.queue.deadLetters.PreviewDone(ctx, selector, onProgress)
	p.refused = preview.Refused.Count
	p.cautions = refusalsOf(preview)
	return preview.Accepted, scan, err
}

// readRetry selects for a retry. Of ticked dead letters, it leaves out the unknown outcomes, unless only those are ticked. With
// ORDERING, it leaves none out, because only one retry of all keeps their order.
func (p *confirmPage) readRetry(
	ctx context.Context, selector letter.Selector, onProgress deadletters.ProgressFunc,
) (deadletters.Selection, deadletters.Scan, error) {
	deadLetters := p.queue.deadLetters
	selector, err := deadLetters.ForRetry(ctx, selector)
	if err != nil {
		return deadletters.Selection{}, deadletters.Scan{}, err
	}

	guard := selector.Guard
	selected, scan, err := deadLetters.Select(ctx, selector, onProgress)
	mustSort := selector.Names != nil && guard.UnknownOutcomes && !guard.Ordered && selected.IsMixed()
	if err != nil || !mustSort {
		return selected, scan, err
	}

	selector.Reasons = p.withUnknownOutcome().otherReasons()
	others, scan, err := deadLetters.Select(ctx, selector, onProgress)
	scan.LeftOut = guard.Explain(map[letter.Doubt]int{letter.DoubtUnknownOutcome: selected.Count - others.Count}, nil)
	return others, scan, err
}

// refusalsOf says which dead letters cannot be marked as done, and why.
func refusalsOf(preview deadletters.DonePreview) []string {
	unexplained := preview.Refused.Count - len(preview.Refusals)
	if unexplained == 0 {
		return preview.Refusals
	}
	return append(preview.Refusals, output.Number(unexplained)+" more cannot be marked as done")
}

// screen shows the question with its warnings, or says that no dead letter is left to act on.
func (p *confirmPage) screen(*actionResult) screen {
	content := screen{
		searchIn:    selection{queue: p.queue},
		breadcrumbs: []g.Node{p.queue.link()},
	}

	if p.count == 0 && p.refused+p.scan.CountLeftOut() > 0 {
		content.title = withCount("%s may be done already", p.scan.CountLeftOut())
		if p.refused > 0 {
			content.title = withCount("%s cannot be marked as done", p.refused)
		}
		content.body = g.Group{
			heading(markWarning, content.title, nil),
			p.warnings(),
			buttonRow(primaryButton(p.backURL(), "Back to the list")),
		}
		return content
	}

	if p.count == 0 {
		reason := g.Text("They were handled, or dead-lettered again under new names.")
		areGone := !p.scan.Held // Held: another reader may have them
		content.title = "These dead letters are not available"
		content.body = g.Group{
			heading(markWarning, content.title, g.If(areGone, reason)),
			scanNotes(p.scan),
			buttonRow(primaryButton(p.backURL(), "Back to the list")),
		}
		return content
	}

	form := h.Div(h.Class("card"), p.plan.form(button(p.backURL(), "Cancel")))
	isLong := len(p.shown()) > len(p.sample.Examples) // the keyboard need not pass every row

	content.title = withCount(p.action.confirmTitle, p.count) + "?"
	content.body = g.Group{
		heading(markQuestion, content.title, g.Text(p.plan.effect())),
		p.warnings(),
		g.If(isLong, form),
		p.contents(),
		g.If(!isLong, form),
	}
	return content
}

// contents names the selection, and shows what it consists of.
func (p *confirmPage) contents() g.Node {
	selected := "Selected: the dead letters of " + p.queue.Name + p.describe()
	if p.selector.Names != nil {
		selected = "Selected in " + p.queue.Name
	}

	examples := p.shown()
	more := p.count - len(examples)

	return g.Group{
		h.H2(h.Class("list"), g.Text(selected)),
		g.If(p.overview.Total > 0, groupList(p.overview, nil)), // nil: without links and buttons
		deadLetterTable{queue: p.queue}.render(examples),
		g.If(more > 0, sideNote("And "+output.Number(more)+" more.")),
	}
}

// matchedValues warns if a search has found different values, such as "Acme" and "Acme Labs".
func matchedValues(sample deadletters.Sample) g.Node {
	var counts []string
	for _, value := range slices.Sorted(maps.Keys(sample.Values)) {
		counts = append(counts, "“"+value+"” in "+output.Number(sample.Values[value]))
	}
	if sample.OtherValues > 0 {
		counts = append(counts, "other texts in "+output.Number(sample.OtherValues))
	}

	return g.If(len(counts) > 1, warningBox("the search has found different texts: "+strings.Join(counts, ", ")))
}

// warnings shows what the operator must know before confirming.
func (p *confirmPage) warnings() g.Node {
	countChanged := p.expected > 0 && p.expected != p.count+p.refused+p.scan.CountLeftOut()

	return g.Group{
		g.If(countChanged, warningBox("the number has changed: the list that you saw had "+output.Number(p.expected))),
		g.If(p.scan.Held, warningBox(reader.HeldNotice)),
		g.Map(p.scan.LeftOut, p.leftOutNotice),
		g.Map(p.cautions, warningBox),
		g.If(p.selector.Text != "", matchedValues(p.sample)),
	}
}
