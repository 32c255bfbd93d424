package console

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"sync"

	"rabbitonce/proxy/deadletters"
	"rabbitonce/proxy/deadletters/letter"
	"rabbitonce/proxy/deadletters/reader"
	"rabbitonce/proxy/output"
	"rabbitonce/proxy/output/remedy"
)

// How many confirmations can be open at once. That bounds the memory for their names.
const (
	keptSmallPlans = 50 // of up to maxForSecondPass dead letters
	keptLargePlans = 3
)

// bulkAction is an action on several dead letters. In its titles, %s stands for a text such as "3 dead letters".
type bulkAction struct {
	name          string // the value of the parameter "do"
	label         string // of its button
	confirmTitle  string
	progressTitle string
	resultTitle   string
	doubtTitle    string // for the dead letters that a broken connection has left in the state doubt
	doubt         reader.Uncertainty
	effect        remedy.Text // what the operator should know before confirming
}

var (
	retryAction = bulkAction{
		name:          "retry",
		label:         "Retry",
		confirmTitle:  "Retry %s",
		progressTitle: "Retrying %s",
		resultTitle:   "Retried %s",
		doubtTitle:    "%s may have been sent",
		doubt:         reader.MayBeSent,
		effect: "A retry puts a message back into its queue unchanged, and its attempts start again. " +
			"If it fails again, it returns as a dead letter.",
	}
	discardAction = bulkAction{
		name:          "discard",
		label:         "Discard",
		confirmTitle:  "Discard %s",
		progressTitle: "Discarding %s",
		resultTitle:   "Discarded %s",
		doubtTitle:    "%s may have been discarded",
		doubt:         reader.MayBeRemoved,
		effect: "Their work is discarded: these messages will not be processed. " +
			"Only an export can bring a discarded message back, with `rabbitonce dead-letters import`.",
	}
	doneAction = bulkAction{
		name:          "done",
		label:         "Mark as done",
		confirmTitle:  "Mark %s as done",
		progressTitle: "Marking %s as done",
		resultTitle:   "Marked %s as done",
		doubtTitle:    "%s may still be listed, although the success is recorded",
		doubt:         reader.MayBeRemoved,
		effect: "Do this only if the service has done the work. Nothing is sent. " +
			"The success is recorded, so that duplicates are skipped.",
	}
)

// bulkActionNamed returns the action with this name, or a UsageError.
func bulkActionNamed(name string) (bulkAction, error) {
	for _, action := range []bulkAction{retryAction, discardAction, doneAction} {
		if action.name == name {
			return action, nil
		}
	}

	return bulkAction{}, output.Usagef("there is no action %q: use the buttons of a list", name)
}

// withCount completes a title of a bulkAction: "Retry %s" becomes "Retry 3 dead letters".
func withCount(title string, count int) string {
	return fmt.Sprintf(title, output.Plural(count, "dead letter"))
}

// plan is an action that waits for the operator's confirmation. It applies to these names, whatever arrives meanwhile.
type plan struct {
	id        string
	action    bulkAction
	queue     *queue
	selected  deadletters.Selection
	nextURL   string // where the operator goes on afterwards
	isMissing bool   // a query has found none of their work

	mu       sync.Mutex // guards exported
	exported export     // the last complete download; empty before the first
}

// export is a file that the operator has downloaded.
type export struct {
	deadletters.Selection
	fileName string
}

func newPlan(action bulkAction, q *queue, selected deadletters.Selection, nextURL string) *plan {
	return &plan{id: rand.Text(), action: action, queue: q, selected: selected, nextURL: nextURL}
}

// savesBackup reports whether the console itself saves the dead letters before it removes them.
func (p *plan) savesBackup() bool { return p.action == doneAction && p.queue.saveOriginals }

// needsExport reports whether the operator must first download the dead letters, or decline to.
func (p *plan) needsExport() bool { return p.action != retryAction && !p.savesBackup() }

func (p *plan) setExported(exported export) {
	p.mu.Lock()
	defer p.mu.Unlock()

	p.exported = exported
}

// execute applies the plan's action to target: all of the plan's dead letters, or only the exported ones.
// rate is in dead letters per second, and only a retry uses it.
func (p *plan) execute(ctx context.Context, target export, rate float64, onProgress deadletters.ProgressFunc) *actionResult {
	var result deadletters.Result
	var err error
	switch p.action {
	case retryAction:
		send := p.queue.deadLetters.Retry
		if p.isMissing {
			send = p.queue.deadLetters.RetryMissing
		}
		result, err = send(ctx, target.Names, rate, onProgress)
	case doneAction:
		result, err = p.markDone(ctx, target.Names, target.fileName, onProgress)
	case discardAction:
		var noBackup deadletters.Backup // the operator has downloaded an export, or has declined to
		result, err = p.queue.deadLetters.Discard(ctx, target.Names, noBackup, onProgress)
	}

	notes := result.Notes
	if untouched := p.selected.Count - target.Count; untouched > 0 {
		notes = append(notes, output.Number(untouched)+" were not in the export, and were not touched")
	}

	p.queue.unconfirmed.add(result.Unconfirmed)
	outcomes := p.queue.outcomeLinks(result.Unconfirmed)
	if p.action == retryAction && result.Changed > 0 && outcomes == nil {
		outcomes = []link{p.outcomeLink()}
	}

	return &actionResult{
		title:    resultTitle(p.action, result),
		notes:    notes,
		err:      err,
		nextURL:  p.nextURL,
		outcomes: outcomes,
		missing:  p.linksTo(result.Missing),
	}
}

// linksTo leads to the outcome of each of these dead letters that has an ID.
func (p *plan) linksTo(names []letter.Name) (links []link) {
	isWanted := letter.Names{}
	for _, name := range names {
		isWanted[name] = true
	}

	for _, member := range p.selected.Members {
		if isWanted[member.Name] && member.ID != "" {
			links = append(links, link{address: p.queue.outcomeLink(member.ID).address, text: output.DisplayID(output.ListedID(member.ID))})
		}
	}
	return links
}

// messageIDs returns the different IDs of the plan's messages. It is nil if some are unknown, or they are too many to look up.
func (p *plan) messageIDs() []string {
	var ids []string
	for _, member := range p.selected.Members {
		ids = append(ids, member.ID)
	}

	if len(ids) < p.selected.Count || len(ids) > maxForSecondPass || slices.Contains(ids, "") {
		return nil
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// outcomeLink leads to what became of the plan's messages. Without their IDs and records, it leads to all dead letters.
func (p *plan) outcomeLink() link {
	switch ids := p.messageIDs(); {
	case len(ids) == 1:
		return p.queue.outcomeLink(ids[0])
	case len(ids) > 1 && p.queue.deadLetters.CanRecordSuccess():
		return link{address: withQuery("outcome", "plan", p.id), text: "Check the outcome"}
	default:
		return link{address: p.queue.listURL(), text: "See whether any return as dead letters"}
	}
}

// planStore holds the latest plans. It is safe for concurrent use.
type planStore struct {
	mu    sync.Mutex
	small []*plan
	large []*plan
}

func (s *planStore) add(p *plan) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if p.selected.Count <= maxForSecondPass {
		s.small = appendBounded(s.small, p, keptSmallPlans)
	} else {
		s.large = appendBounded(s.large, p, keptLargePlans)
	}
}

// byID returns the plan with this ID, or a NotFoundError if it is no longer kept.
func (s *planStore) byID(id string) (*plan, error) {
	s.mu.Lock()
	defer s.mu.Unlock()

	for _, p := range slices.Concat(s.small, s.large) {
		if p.id == id {
			return p, nil
		}
	}

	return nil, output.NotFoundError{
		Text: "newer confirmations have replaced this one, and nothing was changed: choose the dead letters again",
	}
}

// appendBounded appends an item to a list of at most limit items. If the list is full, it drops the oldest.
func appendBounded[T any](items []T, item T, limit int) []T {
	if len(items) >= limit {
		items = slices.Delete(items, 0, 1)
	}

	return append(items, item)
}
