package console

import (
	"context"
	"fmt"
	"maps"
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
	id       string
	action   bulkAction
	queue    *queue
	selected deadletters.Selection
	ids      map[letter.Name]string // the message IDs, of those that have one and were read for the confirmation
	listURL  string                 // where the operator goes on afterwards

	mu       sync.Mutex            // guards exported
	exported deadletters.Selection // what the last complete download contained; empty before the first
}

func (p *plan) setExported(selected deadletters.Selection) {
	p.mu.Lock()
	defer p.mu.Unlock()

	p.exported = selected
}

// execute applies the plan's action to selected: all of the plan's, or for a discard only the exported ones.
// rate is in dead letters per second, and only a retry uses it.
func (p *plan) execute(
	ctx context.Context, selected deadletters.Selection, rate float64, onProgress deadletters.ProgressFunc,
) *actionResult {
	var result deadletters.Result
	var err error
	switch p.action {
	case retryAction:
		result, err = p.queue.deadLetters.Retry(ctx, selected.Names, rate, onProgress)
	case doneAction:
		result, err = p.queue.deadLetters.MarkDone(ctx, selected.Names, nil /* no backup */, onProgress)
	case discardAction:
		var noBackup deadletters.Backup // the operator has downloaded an export, or has declined to
		result, err = p.queue.deadLetters.Discard(ctx, selected.Names, noBackup, onProgress)
	}

	notes := result.Notes
	if untouched := p.selected.Count - selected.Count; untouched > 0 {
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
		nextURL:  p.listURL,
		outcomes: outcomes,
	}
}

func (p *plan) knowsAllIDs() bool { return len(p.ids) == len(p.selected.Names) }

// outcomeLink leads to what became of the plan's messages. Without their IDs and records, it leads to all dead letters.
func (p *plan) outcomeLink() link {
	switch {
	case p.knowsAllIDs() && len(p.ids) == 1:
		return p.queue.outcomeLink(slices.Collect(maps.Values(p.ids))[0])
	case p.knowsAllIDs() && p.queue.deadLetters.CanRecordSuccess():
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

// appendBounded appends p to a list of at most limit plans. If the list is full, it drops the oldest.
func appendBounded(plans []*plan, p *plan, limit int) []*plan {
	if len(plans) >= limit {
		plans = slices.Delete(plans, 0, 1)
	}

	return append(plans, p)
}
