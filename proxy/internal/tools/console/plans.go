package console

import (
	"context"
	"fmt"
	"sync"

	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/internal/base/format"
	"rabbitonce/proxy/internal/base/remedy"
	"rabbitonce/proxy/internal/tools/deadletters"
)

// keptPlans is how many confirmations can be open at once. It bounds the memory for their names.
const keptPlans = 3

// bulkAction is an action on several dead letters. In its titles, %s stands for a text such as "3 dead letters".
type bulkAction struct {
	name          string // the value of the parameter "do"
	confirmTitle  string
	progressTitle string
	resultTitle   string
	effect        remedy.Text // what the operator should know before confirming
}

var (
	retryAction = bulkAction{
		name:          "retry",
		confirmTitle:  "Retry %s",
		progressTitle: "Retrying %s",
		resultTitle:   "Retried %s",
		effect:        "A retry puts a message back into its queue unchanged, and its attempts start again.",
	}
	discardAction = bulkAction{
		name:          "discard",
		confirmTitle:  "Discard %s",
		progressTitle: "Discarding %s",
		resultTitle:   "Discarded %s",
		effect: "Their work is discarded: these messages will not be processed. " +
			"Only an export can bring a discarded message back, with `rabbitonce dead-letters import`.",
	}
	doneAction = bulkAction{
		name:          "done",
		confirmTitle:  "Mark %s as done",
		progressTitle: "Marking %s as done",
		resultTitle:   "Marked %s as done",
		effect: "Do this only if the service has done the work. " +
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

	return bulkAction{}, answer.Usagef("there is no action %q: use the buttons of a list", name)
}

// withCount completes a title of a bulkAction: "Retry %s" becomes "Retry 3 dead letters".
func withCount(title string, count int) string {
	return fmt.Sprintf(title, format.Plural(count, "dead letter"))
}

// plan is an action that waits for the operator's confirmation. It applies to these names, whatever arrives meanwhile.
type plan struct {
	id       string
	action   bulkAction
	queue    *queue
	selected deadletters.Selection

	mu       sync.Mutex            // guards the following fields
	exported deadletters.Selection // what the last complete download contained; empty before the first
	taskID   string                // set once the plan is confirmed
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
		result, err = p.queue.deadLetters.MarkDone(ctx, selected.Names, onProgress)
	case discardAction:
		var noBackup deadletters.Backup // the operator has downloaded an export, or has declined to
		result, err = p.queue.deadLetters.Discard(ctx, selected.Names, noBackup, onProgress)
	}

	notes := result.Notes
	if untouched := p.selected.Count - selected.Count; untouched > 0 {
		notes = append(notes, format.Number(untouched)+" were not in the export, and were not touched")
	}

	var outcomeURL string
	if p.action == retryAction && result.Changed > 0 {
		outcomeURL = withQuery(p.queue.listURL(), "again", "1")
	}

	return &actionResult{
		title:      withCount(p.action.resultTitle, result.Changed),
		notes:      notes,
		err:        err,
		nextURL:    p.queue.listURL(),
		outcomeURL: outcomeURL,
	}
}

// planStore holds the latest plans. It is safe for concurrent use.
type planStore struct {
	mu     sync.Mutex
	recent []*plan
}

func (s *planStore) add(p *plan) {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.recent = appendBounded(s.recent, p, keptPlans)
}

// byID returns the plan with this ID, or a NotFoundError if it is no longer kept.
func (s *planStore) byID(id string) (*plan, error) {
	s.mu.Lock()
	defer s.mu.Unlock()

	for _, p := range s.recent {
		if p.id == id {
			return p, nil
		}
	}

	return nil, answer.NotFoundError{
		Text: "newer confirmations have replaced this one, and nothing was changed: choose the dead letters again",
	}
}
