package deadletters

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"rabbitonce/proxy/broker/republish"
	"rabbitonce/proxy/deadletters/letter"
	"rabbitonce/proxy/deadletters/reader"
	"rabbitonce/proxy/output"
)

// maxNamesInShortPass is the most dead letters that an action may change and still count as a short pass
// (reader.Plan.Short).
const maxNamesInShortPass = 2000

// Result is what an action has done. It counts as a Selection does.
type Result struct {
	Changed  int      `json:"changed"`         // includes none that may not have been sent or removed
	Refused  int      `json:"refused"`         // they stay, and the error is a RefusedError with the first reason
	NotFound int      `json:"not_found"`       // names that a complete pass did not find; the error is a NotFoundError
	Notes    []string `json:"notes,omitempty"` // what the operator should know
	Scan

	Unconfirmed []reader.Unconfirmed `json:"unconfirmed,omitempty"` // only with an error; Notes name them

	Missing  []letter.Name `json:"missing,omitempty"` // those of NotFound, sorted; Selection.Members has their IDs
	Recorded Period        `json:"recorded,omitzero"` // by MarkDone, for UndoDone

	ByReason   map[string]int  `json:"-"` // of Changed
	Cautions   letter.Cautions `json:"-"` // of Changed
	MissingIDs []string        `json:"-"` // those of Selector.IDs that no changed dead letter has
	AtLimit    bool            `json:"-"` // the pass has ended at its limit, and not at the end of the queue

	found    letter.Names
	changed  letter.Names // only if the action selects by name
	complete bool         // the pass has ended without an error
}

// action describes a pass that changes the selected dead letters.
type action struct {
	name           string // for the log
	selector       letter.Selector
	limit          int     // 0 is unlimited
	rate           float64 // per second; 0 is unlimited
	publishes      bool    // decide may put messages back, so the source queue must exist
	sawOtherReader bool    // an earlier pass of the same call found dead letters held by another reader

	// decide says what becomes of one dead letter. A RefusedError keeps that dead letter. Other errors end the pass.
	decide func(republish.DeadLetter) (reader.Step, error)
	// preview, if not nil, replaces decide. Each dead letter then stays, but counts as changed.
	preview func(republish.DeadLetter) error
	// warn, if not nil, gets a warning before the first dead letter is put back. Result.Notes has it too.
	warn func(string)
	// onOther, if not nil, is called for each dead letter that is not selected.
	onOther func(letter.Name, republish.DeadLetter)
}

// runAction applies an action to the dead letters with these names. The error includes a NotFoundError if some are not
// in the queue.
func (q *Queue) runAction(ctx context.Context, names letter.Names, act action, onProgress ProgressFunc) (Result, error) {
	if len(names) == 0 {
		return Result{}, nil
	}

	act.selector = letter.Selector{Names: names}
	result, err := q.apply(ctx, act, onProgress)
	return q.requireAll(names, result, err)
}

// requireAll adds a NotFoundError to the outcome of an action, if a complete pass has not found all names.
func (q *Queue) requireAll(names letter.Names, result Result, err error) (Result, error) {
	if !result.complete || len(result.found) == len(names) {
		return result, err
	}

	for name := range names {
		if !result.found[name] {
			result.Missing = append(result.Missing, name)
		}
	}
	slices.SortFunc(result.Missing, func(a, b letter.Name) int { return bytes.Compare(a[:], b[:]) })
	result.NotFound = len(result.Missing)

	subject := fmt.Sprintf("%d of the dead letters (%s) are", result.NotFound, joinNames(result.Missing))
	return result, errors.Join(err, q.notFound(subject, result.Scan))
}

// joinNames returns the first few names, as --name takes them.
func joinNames(names []letter.Name) string {
	const maxShown = 20

	var texts []string
	for _, name := range names[:min(len(names), maxShown)] {
		texts = append(texts, name.String())
	}
	if len(names) > maxShown {
		return strings.Join(texts, ",") + " and more"
	}
	return strings.Join(texts, ",")
}

// apply carries out an action in one pass over the queue. The error includes the first refusal.
func (q *Queue) apply(ctx context.Context, act action, onProgress ProgressFunc) (Result, error) {
	run := &actionRun{
		queue:  q,
		action: act,
		sieve:  q.newSieve(act.selector),
		found:  letter.Names{},
		result: Result{ByReason: map[string]int{}, MissingIDs: slices.Clone(act.selector.IDs)},
	}

	expected := max(len(act.selector.Names), len(act.selector.IDs)) // 0 if unknown
	pass := &reader.Pass{Plan: reader.Plan{
		Limit:      act.limit,
		Rate:       act.rate,
		NeedsQueue: act.publishes,
		ReadOnly:   act.preview != nil,
		Short:      expected > 0 && expected <= maxNamesInShortPass && reader.IsShort(expected, act.rate),
		CannotLoop: act.selector.Names != nil, // a new dead letter has a new name
		Selects:    run.selects,
		Visit:      run.visit,
		Done:       run.countChange,
		Warn:       run.warn,
	}}

	scan, err := q.runPass(ctx, pass, onProgress)
	scan.Held = scan.Held || act.sawOtherReader
	run.sieve.report(&scan)
	run.noteUnconfirmed(pass.Unconfirmed)

	result := run.result
	result.Scan = scan
	result.AtLimit = pass.LimitReached()
	result.Refused = run.refused.Count
	result.found = run.found
	result.changed = run.changed.Names
	result.complete = err == nil
	return result, errors.Join(run.firstRefusal, err)
}

// actionRun tracks what became of each dead letter during the pass of an action.
type actionRun struct {
	queue  *Queue
	action action
	sieve  *sieve
	result Result

	// found and changed stay empty unless the action selects by name.
	found        letter.Names
	changed      Selection
	refused      Selection
	firstRefusal error
}

// selects reports whether the action applies to a dead letter. It passes all others to action.onOther.
func (r *actionRun) selects(dead republish.DeadLetter) bool {
	r.sieve.see(dead)

	selected := r.sieve.selects(dead)
	if !selected && r.action.onOther != nil {
		r.action.onOther(letter.NameOf(dead), dead)
	}

	return selected
}

// visit lets the action decide about a dead letter. It notes a refusal instead of returning it, so the pass continues.
func (r *actionRun) visit(dead republish.DeadLetter) (reader.Step, error) {
	if r.action.selector.Names != nil {
		r.found[letter.NameOf(dead)] = true
	}

	if r.action.preview != nil {
		r.countChange(dead)
		return reader.Keep(), r.action.preview(r.sieve.twins.WithAnswer(dead))
	}

	step, err := r.action.decide(dead)
	isRefusal := errors.As(err, new(output.RefusedError))
	if !isRefusal {
		return step, err
	}

	r.refused.add(dead)
	if r.firstRefusal == nil {
		r.firstRefusal = refusef("the dead letter %s stays: %v", letter.NameOf(dead), err)
	}

	return reader.Keep(), nil
}

// countChange counts and logs a dead letter that has left the queue. One that is selected by name counts once for all
// its copies.
func (r *actionRun) countChange(dead republish.DeadLetter) {
	isCopy := r.action.selector.Names != nil && !r.changed.add(dead)
	if isCopy {
		return
	}

	r.result.Changed++
	r.result.ByReason[dead.Reason]++
	r.result.Cautions.Add(dead, r.queue.settings.Dedup.Retention)
	r.result.MissingIDs = slices.DeleteFunc(r.result.MissingIDs, func(id string) bool { return id == dead.ID })

	if r.action.preview == nil {
		r.queue.logChange(r.action.name, dead)
	}
}

// noteUnconfirmed adds what the broker has not confirmed to the result, and takes a doubtful removal out of the count.
func (r *actionRun) noteUnconfirmed(all []reader.Unconfirmed) {
	r.result.Unconfirmed = all
	r.result.Notes = append(r.result.Notes, reader.UnconfirmedNotices(all)...)

	for _, dead := range all {
		isCounted := r.changed.Names[dead.Name] && !r.action.publishes // otherwise it is the copy of one that was sent
		if dead.State == reader.MayBeRemoved && isCounted {
			delete(r.changed.Names, dead.Name)
			r.result.Changed--
			r.result.ByReason[dead.Reason]--
		}
	}
}

func (r *actionRun) warn(warning string) {
	if r.action.warn != nil {
		r.action.warn(warning)
	}
	r.result.Notes = append(r.result.Notes, "Warning: "+warning+".")
}

func (q *Queue) logChange(action string, dead republish.DeadLetter) {
	q.log.Info("dead letter handled",
		"action", action,
		"queue", q.settings.Name,
		"name", letter.NameOf(dead).String(),
		"id", republish.Shorten(dead.ID),
		"reason", dead.Reason)
}

func refusef(format string, args ...any) error {
	return output.RefusedError{Text: fmt.Sprintf(format, args...)}
}
