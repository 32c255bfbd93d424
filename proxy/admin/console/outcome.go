package console

import (
	"context"
	"fmt"
	"net/http"
	"slices"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"rabbitonce/proxy/deadletters"
	"rabbitonce/proxy/deadletters/letter"
	"rabbitonce/proxy/output"
	"rabbitonce/proxy/records/inspect"
)

// outcomePage shows what has become of the messages of a retry. That none is a dead letter does not mean that they have
// succeeded.
type outcomePage struct {
	queue *queue
	hold  g.Node // why messages wait in the source queue; may be nil
	scan  deadletters.Scan

	// Message IDs. Each is in one list.
	waiting, dead, succeeded []string
}

// showOutcome looks for the dead letters and the records of a plan's messages.
func (c *Console) showOutcome(w http.ResponseWriter, r *http.Request) error {
	p, err := c.plans.byID(r.Form.Get("plan"))
	if err != nil || p.messageIDs() == nil {
		return output.NotFoundError{Text: "the console does not know these messages any more: search for each ID"}
	}

	page := &outcomePage{queue: p.queue}
	read := func(ctx context.Context, onProgress deadletters.ProgressFunc) (view, error) {
		return page.screen, c.readOutcomes(ctx, page, p.messageIDs(), onProgress)
	}
	return c.readAndShow(w, r, "Looking for the outcomes", read)
}

func (c *Console) readOutcomes(ctx context.Context, page *outcomePage, ids []string, onProgress deadletters.ProgressFunc) error {
	const offset = 0
	listing, err := page.queue.deadLetters.List(ctx, letter.Selector{IDs: ids}, offset, maxListed, onProgress)
	if err != nil {
		return err
	}
	page.scan = listing.Scan
	page.hold = c.readHold(ctx, page.queue)

	isDead := map[string]bool{}
	for _, dead := range listing.DeadLetters {
		isDead[dead.ID] = true
	}

	isDone := func(record inspect.RecordInfo) bool { return record.DoneAt != nil }
	for _, id := range ids {
		records := c.searchRecords(ctx, page.queue, id)

		switch {
		case records.problem != "":
			return fmt.Errorf("the outcomes cannot be told, because %s", records.problem)
		case isDead[id]:
			page.dead = append(page.dead, id)
		case slices.ContainsFunc(records.found, isDone):
			page.succeeded = append(page.succeeded, id)
		default:
			page.waiting = append(page.waiting, id)
		}
	}
	return nil
}

func (p *outcomePage) screen(*actionResult) screen {
	total := len(p.waiting) + len(p.dead) + len(p.succeeded)
	title := output.Number(len(p.succeeded)) + " of " + output.Plural(total, "retried message") + " succeeded"

	icon := markOK
	if len(p.waiting) > 0 {
		icon = markInfo
		title += ", " + output.Number(len(p.waiting)) + " still waiting"
	}
	if len(p.dead) > 0 || len(p.waiting) > 0 && p.hold != nil {
		icon = markWarning
	}

	return screen{
		title:       title,
		breadcrumbs: []g.Node{p.queue.link()},
		searchIn:    selection{queue: p.queue},
		body: g.Group{
			heading(icon, title, nil),
			p.hold,
			scanNotes(p.scan),
			p.card("Still waiting", "They have no outcome yet: they are in "+p.queue.Name+", in flight, or wait for a retry.", p.waiting),
			p.card("Dead letters", "They have failed again, or were not sent.", p.dead),
			p.card("Succeeded", "", p.succeeded),
		},
	}
}

// card links to the record and the dead letters of each ID. It is nil without IDs.
func (p *outcomePage) card(title, explanation string, ids []string) g.Node {
	item := func(id string) g.Node {
		return h.Li(h.A(h.Href(p.queue.outcomeLink(id).address), g.Text(output.DisplayID(output.ListedID(id)))))
	}

	return g.If(len(ids) > 0, h.Section(h.Class("card"),
		h.H2(g.Text(title+": "+output.Number(len(ids)))),
		g.If(explanation != "", h.P(g.Text(explanation))),
		h.Ul(h.Class("values"), g.Map(ids, item)),
	))
}
