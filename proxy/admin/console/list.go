package console

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"strconv"
	"strings"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"rabbitonce/proxy/deadletters"
	"rabbitonce/proxy/deadletters/letter"
	"rabbitonce/proxy/deadletters/reader"
	"rabbitonce/proxy/output"
	"rabbitonce/proxy/status/failure"
)

const (
	pageSize = 50
	maxPages = 100 // the memory of a list grows with its offset

	maxListed = pageSize * maxPages // the most dead letters that can be ticked, and that a confirmation lists

	// maxForSecondPass is the length up to which reading a queue twice costs no noticeable time.
	maxForSecondPass = 2000
)

// listPage shows the selected dead letters as groups, as a table, or both.
type listPage struct {
	selection  selection
	number     int // of the table's page, from 1
	showGroups bool

	records  recordSearch  // if the search text is a message ID
	retries  recentRetries // whose ID contains the search text
	byStatus statusSearch  // if the search text is an HTTP status
	hold     g.Node        // why messages wait in the source queue; may be nil
	overview deadletters.Overview
	rows     []deadletters.Summary
	allRows  int // of all pages
	total    int
	unknown  int // how many of total have an unknown outcome
	tally    deadletters.Tally
	scan     deadletters.Scan

	otherTicks ticks // on other pages
}

// showList shows a queue's dead letters grouped by cause, or those of a group, a search or a later page.
func (c *Console) showList(w http.ResponseWriter, r *http.Request) error {
	selected, err := c.requestedList(r)
	if err != nil {
		return err
	}

	number, err := strconv.Atoi(cmp.Or(r.Form.Get("page"), "1"))
	if err != nil || number < 1 || number > maxPages {
		return output.Usagef("a list has the pages 1 to %d: search, or open a group, to see other dead letters", maxPages)
	}

	page := &listPage{
		selection:  selected,
		number:     number,
		showGroups: selected.selector.IsZero() && !r.Form.Has("page"),
	}
	read := func(ctx context.Context, onProgress deadletters.ProgressFunc) (view, error) {
		if id := page.possibleID(); id != "" {
			page.records = c.searchRecords(ctx, selected.queue, id)
			page.retries = c.readRecentRetries(ctx, []*queue{selected.queue}, id)[selected.queue]
		}
		page.hold = c.readHold(ctx, selected.queue)

		err := page.read(ctx, onProgress)
		return page.screen, err
	}

	return c.readAndShow(w, r, "Reading "+selected.queue.deadLetters.DeadLetterQueue(), read)
}

// possibleID returns the message ID that the page is about, or the search text, which may be one.
func (p *listPage) possibleID() string {
	if ids := p.selection.selector.IDs; len(ids) == 1 {
		return ids[0]
	}
	return p.selection.selector.Text
}

// read fills the page. The groups and the table each need a pass over the queue, so a long queue gets only one of them.
func (p *listPage) read(ctx context.Context, onProgress deadletters.ProgressFunc) error {
	deadLetters := p.selection.queue.deadLetters

	if p.showGroups {
		overview, err := deadLetters.Groups(ctx, p.selection.selector, onProgress)
		p.overview = overview
		p.total = overview.Total
		p.tally = overview.Tally
		p.scan = overview.Scan

		alsoShowTable := p.total > 0 && p.scan.Read <= maxForSecondPass
		if err != nil || !alsoShowTable {
			return err
		}
	}

	listing, err := deadLetters.List(ctx, p.selection.selector, p.offset(), pageSize, onProgress)
	p.rows = listing.DeadLetters
	p.allRows = listing.Rows
	p.total = listing.Total
	p.unknown = listing.UnknownOutcomes
	p.tally = listing.Tally
	p.scan = listing.Scan
	p.scan.Held = listing.Held || p.overview.Held // another reader held dead letters during either pass
	p.scan.RepublishedNotice = cmp.Or(listing.RepublishedNotice, p.overview.RepublishedNotice)
	if err != nil {
		return err
	}

	p.byStatus, err = searchStatus(ctx, p.selection, onProgress)
	if err != nil {
		return err
	}
	return p.findOtherTicks(ctx, onProgress)
}

// findOtherTicks looks for the ticked dead letters that are not on this page. They may have been handled meanwhile.
func (p *listPage) findOtherTicks(ctx context.Context, onProgress deadletters.ProgressFunc) error {
	p.otherTicks = p.selection.ticks.without(p.names())
	if len(p.otherTicks) == 0 {
		return nil
	}

	selector := p.selection.selector
	selector.Names = letter.Names(p.otherTicks)
	found, scan, err := p.selection.queue.deadLetters.Select(ctx, selector, onProgress)
	if !scan.Held {
		maps.DeleteFunc(p.otherTicks, func(name letter.Name, _ bool) bool { return !found.Names[name] })
	}
	return err
}

// names returns those of the page's rows.
func (p *listPage) names() letter.Names {
	names := letter.Names{}
	for _, dead := range p.rows {
		names[dead.Name] = true
	}
	return names
}

// offset returns the number of dead letters on earlier pages.
func (p *listPage) offset() int { return (p.number - 1) * pageSize }

// isForDeciding reports whether the list has only unknown outcomes. The first list of a queue still shows their causes.
func (p *listPage) isForDeciding() bool { return p.total > 0 && p.unknown == p.total && !p.showGroups }

// screen shows the headline, any records, the groups and the table.
func (p *listPage) screen(lastAction *actionResult) screen {
	icon, title, subtitle := p.headline()
	if icon == markOK && (p.hold != nil || lastAction.hasSent()) { // an empty list proves no success
		icon = markInfo
	}

	body := g.Group{
		h.Div(h.Class("spread lead"),
			heading(icon, title, subtitle),
			g.If(p.total > 0, p.selection.listButtons(p.total, p.isForDeciding())),
		),
		p.hold,
		scanNotes(p.scan),
		p.byStatus.notice(),
		p.succeededNotice(),
		g.If(len(p.selection.selector.IDs) > 0, p.unconfirmedWarning()),
		g.If(p.isForDeciding() && p.tally.Succeeded < p.total, p.selection.howToDecide(p.tally)),
		g.If(!p.isForDeciding(), p.selection.unknownOutcomesNotice(p.tally.Undecided)),
		p.records.cards(),
		p.retries.searchSection(),
	}

	if len(p.overview.Groups) > 0 {
		body = append(body, h.H2(h.Class("list"), g.Text("By cause")), groupList(p.overview, &p.selection))
	}

	if len(p.rows) > 0 {
		body = append(body, p.tableForm())
	} else if p.total > 0 { // only the groups were read, or the page is beyond the end
		body = append(body, buttonRow(button(p.selection.url("queue", "page", "1"), "List the oldest")))
	}

	return screen{
		title:       title,
		body:        body,
		breadcrumbs: []g.Node{p.selection.queue.link()},
		searchIn:    p.selection.searchScope(),
		searchText:  p.selection.selector.Text,
	}
}

// headline says how many dead letters were found: by a search, in a group, or in the whole queue.
func (p *listPage) headline() (icon mark, title string, subtitle g.Node) {
	selector := p.selection.selector
	queueName := p.selection.queue.deadLetters.DeadLetterQueue()
	location := g.Group{g.Text("In " + queueName + ". "), p.wholeQueueLink()}
	selected := output.Plural(p.total, "dead letter") + p.selection.describe()

	switch {
	case p.total == 0:
		return p.emptyHeadline(location)
	case len(selector.Groups) > 0 && len(p.rows) > 0 && !p.isForDeciding():
		return markWarning, selected, g.Group{g.Text(failure.ExplainReason(p.rows[0].Reason) + " "), p.wholeQueueLink()}
	case !selector.IsZero():
		return markWarning, selected, location
	case len(p.overview.Groups) > 0:
		causes := output.Plural(len(p.overview.Groups), "cause")
		return markWarning, waitingText(p.total), g.Text(causes + ", in " + queueName + ".")
	default:
		return markWarning, waitingText(p.total), location
	}
}

// wholeQueueLink repeats a search of some dead letters on all. It is nil on other pages.
func (p *listPage) wholeQueueLink() g.Node {
	text := p.selection.selector.Text
	if text == "" || p.selection.searchScope().selector.IsZero() {
		return nil
	}
	return h.A(h.Href(withQuery(p.selection.queue.listURL(), "text", text)), g.Text("Search the whole queue"))
}

// emptyHeadline says why the list is empty. location names the dead-letter queue.
func (p *listPage) emptyHeadline(location g.Node) (icon mark, title string, subtitle g.Node) {
	selector := p.selection.selector
	scope := p.selection.searchScope()
	noTrace := len(p.records.found) == 0 && p.records.problem == "" && len(p.retries.messages) == 0

	switch {
	case p.scan.Held:
		return markWarning, "Another reader holds dead letters", location
	case selector.Text != "" && !scope.selector.IsZero():
		return markQuestion, "No dead letter" + scope.describe() + " contains “" + selector.Text + "”", location
	case selector.Text != "":
		subtitle = g.If(noTrace && p.byStatus.count == 0, g.Text("No record has this ID either. "+nothingFoundHint))
		return markQuestion, "No dead letter contains “" + selector.Text + "”", subtitle
	case len(selector.IDs) > 0 && noTrace:
		subtitle = g.Text("It has neither a record nor a dead letter. If it was just sent, it is still in the queue " + scope.queue.Name + ".")
		return markInfo, output.DisplayID(selector.IDs[0]) + " has no outcome yet", subtitle
	case len(selector.IDs) > 0:
		return markInfo, output.DisplayID(selector.IDs[0]) + " is not a dead letter", nil
	case !selector.IsZero():
		return markOK, "No dead letters" + p.selection.describe() + " are left", h.A(h.Href(scope.queue.listURL()), g.Text("Back to the queue"))
	default:
		return markOK, "No dead letters are waiting", location
	}
}

// succeededNotice offers to discard the listed dead letters whose messages have succeeded since.
func (p *listPage) succeededNotice() g.Node {
	if p.tally.Succeeded == 0 {
		return nil
	}

	var names []string
	for _, dead := range p.rows {
		if dead.Succeeded {
			names = append(names, dead.Name.String())
		}
	}

	text := "The work of " + output.Plural(p.tally.Succeeded, "dead letter") + " is done: the same message has succeeded since."
	discardURL := p.selection.url("confirm", "do", discardAction.name, "name", strings.Join(names, ","))
	return noticeWithButton(text, g.If(names != nil, button(discardURL, withCount(discardAction.confirmTitle, len(names)))))
}

// unconfirmedWarning says if the outcome of a listed dead letter's retry or correction may be yet to come.
func (p *listPage) unconfirmedWarning() g.Node {
	open := letter.Names{}
	for _, dead := range p.rows {
		if !dead.Succeeded {
			open[dead.Name] = true
		}
	}
	return warningBox(p.selection.queue.unconfirmed.warning(open))
}

// tableForm shows the table with check boxes, the actions on the ticked dead letters, and links to other pages.
func (p *listPage) tableForm() g.Node {
	first := p.offset() + 1
	last := p.offset() + len(p.rows)

	title := "Oldest first"
	var pager g.Node
	if p.allRows > pageSize {
		title = fmt.Sprintf("%s to %s of %s, oldest first",
			output.Number(first), output.Number(last), output.Number(p.allRows))

		hasNewer := last < p.allRows
		pager = buttonRow(
			g.If(p.number > 1, pageButton(p.number-1, "Older")),
			g.If(hasNewer && p.number < maxPages, pageButton(p.number+1, "Newer")),
			g.If(hasNewer && p.number == maxPages, h.Small(g.Text("To see newer ones, search, or open a group."))),
		)
	}

	rows := deadLetterTable{queue: p.selection.queue, ticks: p.selection.ticks}.render(p.rows)
	if p.isForDeciding() {
		rows = h.Ul(h.Class("rows decisions"), g.Map(p.rows, p.selection.decisionRow))
	}

	var number string // the first list of a queue has none
	if !p.showGroups {
		number = strconv.Itoa(p.number)
	}

	return h.Form(h.Action("confirm"),
		ignoreEnter(),
		hiddenFields(p.selection.parameters()...),
		hiddenFields("ticked", "1"),
		h.Div(h.Class("spread above"), h.H2(h.Class("list"), g.Text(title)), tickAllButton(p.names(), pager != nil)),
		rows,
		p.selection.queue.tickedBar(p.otherTicks, p.selection.url("queue", "page", number)),
		pager,
		hiddenFields("page", number), // after the pager, because the first value of a parameter counts
	)
}

// pageButton leads to another page of the list. It submits the form, which takes the ticks along.
func pageButton(number int, label string) g.Node {
	return h.Button(h.FormAction("queue"), h.Name("page"), h.Value(strconv.Itoa(number)), g.Text(label))
}

// scanNotes says which messages a read of the dead-letter queue has left out.
func scanNotes(scan deadletters.Scan) g.Node {
	arrived := output.Number(scan.Arrived) + " more arrived during the read: read again to see them"
	otherQueues := fmt.Sprintf("Not shown: %s of other or unknown queues.", output.Plural(scan.OtherQueues, "message"))

	return g.Group{
		g.If(scan.Held, warningBox(reader.HeldNotice)),
		g.If(scan.Delayed, warningBox(reader.DelayedNotice.String())),
		g.If(scan.RepublishedNotice != "", warningBox(scan.RepublishedNotice)),
		g.If(scan.Arrived > 0, warningBox(arrived)),
		g.If(scan.Unsearched > 0, warningBox(letter.UnsearchedNotice(scan.Unsearched))),
		warningBox(scan.RecordProblem),
		g.If(scan.OtherQueues > 0, sideNote(otherQueues)),
		g.If(scan.UnownedNotice != "", sideNote(scan.UnownedNotice)),
	}
}
