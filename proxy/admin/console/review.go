package console

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strings"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"rabbitonce/proxy/deadletters"
	"rabbitonce/proxy/deadletters/letter"
	"rabbitonce/proxy/output"
)

const maxUnaskedShown = 5

const orderCaution = "the queue has ORDERING, so these may not overtake the others. Settle those first"

// reviewPage shows the dead letters whose work the application has, and those whose work it lacks, each with a plan. It
// reads the queue again after each action, and so shows what is left.
type reviewPage struct {
	*comparison
	answer *letter.Values

	found, missing reviewGroup
	leftOut        []letter.LeftOut
	leftOutMembers []deadletters.LeftOutMember
	unaskedMembers []deadletters.Member // their values were not among the copied ones
	scan           deadletters.Scan
}

type reviewGroup struct {
	plan     *plan
	refusals []string // why other dead letters with such values stay
	cautions []string // may include empty texts
	blocked  bool     // it cannot be confirmed yet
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
		if err := page.readFound(ctx, onProgress); err != nil {
			return nil, err
		}
		if err := page.readMissing(ctx, onProgress); err != nil {
			return nil, err
		}

		for _, group := range []reviewGroup{page.found, page.missing} {
			if group.plan.selected.Count > 0 && !group.blocked {
				c.plans.add(group.plan)
			}
		}
		return page.screen, nil
	}
	return c.readAndShow(w, r, "Comparing the dead letters with your list", read)
}

// readFound plans to remove the dead letters whose values are in the pasted list.
func (p *reviewPage) readFound(ctx context.Context, onProgress deadletters.ProgressFunc) error {
	q := p.list.queue
	selector := p.selection.selector
	selector.List = p.answer

	action := q.actionForFinishedWork()
	var preview deadletters.DonePreview
	var scan deadletters.Scan
	var err error
	if action == doneAction {
		preview, scan, err = q.deadLetters.PreviewDone(ctx, selector, onProgress)
	} else {
		preview.Accepted, scan, err = q.deadLetters.SelectDone(ctx, selector, onProgress)
	}
	if err != nil {
		return err
	}

	p.found = reviewGroup{plan: newPlan(action, q, preview.Accepted, p.url("review")), refusals: refusalsOf(preview)}
	if len(p.values) > 1 && p.countMatches(p.answer) == len(p.values) {
		p.found.cautions = append(p.found.cautions, "your list has every value: check that it is the query's result, and not what you copied")
	}

	p.noteLeftOut(scan)
	return nil
}

// readMissing plans to retry the dead letters whose values were asked for, and are not in the pasted list.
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
	rest, err = p.onlyAsked(ctx, rest, onProgress)
	if err != nil {
		return err
	}

	p.missing = reviewGroup{
		plan:     newPlan(retryAction, q, rest, p.url("review")),
		cautions: []string{q.unconfirmed.warning(rest.Names), q.deadLetters.ReturnWarning(ctx)},
		blocked:  isOrdered && scan.CountLeftOut()+len(p.unaskedMembers) > 0,
	}
	if p.missing.blocked {
		p.missing.cautions = append(p.missing.cautions, orderCaution)
	}

	p.noteLeftOut(scan)
	return nil
}

// onlyAsked leaves out the dead letters whose values the operator has not copied. Although they are old enough, another
// reader held them then, or they have reached the queue later.
func (p *reviewPage) onlyAsked(
	ctx context.Context, rest deadletters.Selection, onProgress deadletters.ProgressFunc,
) (deadletters.Selection, error) {
	asked := letter.Selector{Names: letter.Names{}, By: p.selection.selector.By, List: p.answer, Except: true}
	for _, member := range rest.Members {
		if p.asked[member.Value] {
			asked.Names[member.Name] = true
		} else {
			p.unaskedMembers = append(p.unaskedMembers, member)
		}
	}
	if len(p.unaskedMembers) == 0 {
		return rest, nil
	}

	rest, _, err := p.list.queue.deadLetters.Select(ctx, asked, onProgress)
	return rest, err
}

// noteLeftOut adds the dead letters that one group leaves out, unless they belong to the other.
func (p *reviewPage) noteLeftOut(scan deadletters.Scan) {
	p.scan.Held = p.scan.Held || scan.Held
	p.leftOutMembers = append(p.leftOutMembers, scan.List.LeftOut...)

	for _, leftOut := range scan.LeftOut {
		isKnown := slices.ContainsFunc(p.leftOut, func(known letter.LeftOut) bool { return known.Doubt == leftOut.Doubt })
		if !isKnown && leftOut.Doubt != letter.DoubtListed {
			p.leftOut = append(p.leftOut, leftOut)
		}
	}
}

func (p *reviewPage) screen(*actionResult) screen {
	found := p.found.plan.selected.Count
	missing := p.missing.plan.selected.Count

	icon := markQuestion
	title := "Review " + output.Plural(found+missing, "dead letter")
	subtitle := "Step 3 of 3. Confirm each group. " + p.describeAnswer()
	if found+missing == 0 {
		icon = markInfo
		title = "Your list settles no more dead letters"
		subtitle = "Any that have arrived since need a new comparison."
	}

	return p.list.comparisonScreen(icon, title, subtitle,
		scanNotes(p.scan),
		warningBox(p.answer.Warning),
		p.found.card("Your application has their work", "Their values are in your list."),
		p.missing.card("Their work is missing", "Their values are not in your list. If that is incomplete, a retry repeats work."),
		g.Map(p.leftOut, p.leftOutCard),
		g.If(len(p.unaskedMembers) > 0, p.staysCard(unaskedAdvice, p.unaskedMembers)),
		g.If(p.younger > 0, sideNote("Not included: "+output.Plural(p.younger, "younger dead letter")+".")),
		buttonRow(button(p.list.url("queue"), "Back to the list"), g.If(found+missing > 0, button(p.url("paste"), "Paste another list"))),
	)
}

const unaskedAdvice = "Their values were not among those that you copied, so the query says nothing about them. Compare again"

// describeAnswer counts the pasted values, and those that match nothing.
func (p *reviewPage) describeAnswer() string {
	text := "Your list has " + output.Plural(len(p.answer.All()), "value") + "."

	unasked := p.unasked(p.answer)
	if len(unasked) == 0 {
		return text
	}

	var examples []string
	for _, value := range unasked[:min(len(unasked), maxUnaskedShown)] {
		examples = append(examples, "“"+output.ListedID(value)+"”")
	}
	return text + " No dead letter had " + output.Number(len(unasked)) + " of them, such as " + strings.Join(examples, ", ") + "."
}

// card lists every dead letter of the group, with the form that confirms its plan.
func (r reviewGroup) card(title, explanation string) g.Node {
	selected := r.plan.selected
	if selected.Count == 0 {
		return g.Map(r.refusals, warningBox)
	}

	item := func(member deadletters.Member) g.Node { return h.Li(memberLabel(member)) }

	return h.Section(h.Class("card group"),
		h.H2(g.Text(title+": "+output.Number(selected.Count))),
		h.P(g.Text(explanation)),
		h.Ul(h.Class("values"), g.Map(selected.Members, item)),
		sideNote(r.plan.effect()),
		g.Map(slices.Concat(r.refusals, r.cautions), warningBox),
		g.If(!r.blocked, r.plan.form(nil)),
	)
}

func (p *reviewPage) leftOutCard(leftOut letter.LeftOut) g.Node {
	var members []deadletters.Member
	for _, member := range p.leftOutMembers {
		if member.Doubt == leftOut.Doubt {
			members = append(members, member.Member)
		}
	}
	return p.staysCard(leftOut.Advice, members)
}

// staysCard links to dead letters that neither group has.
func (p *reviewPage) staysCard(advice string, members []deadletters.Member) g.Node {
	item := func(member deadletters.Member) g.Node {
		return h.Li(h.A(h.Href(p.list.queue.deadLetterURL("letter", member.Name)), memberLabel(member)))
	}

	return h.Section(h.Class("card"),
		h.H2(g.Text("Left out: "+output.Number(len(members)))),
		h.P(g.Text(output.Sentence(advice))),
		h.Ul(h.Class("values"), g.Map(members, item)),
	)
}

// memberLabel shows the value of a dead letter, or its ID if it has none.
func memberLabel(member deadletters.Member) g.Node {
	return g.Text(output.DisplayID(output.ListedID(cmp.Or(member.Value, member.ID))))
}
