package deadletters

import (
	"cmp"
	"context"
	"slices"
	"time"

	"rabbitonce/dedup"
	"rabbitonce/proxy/broker/republish"
	"rabbitonce/proxy/deadletters/letter"
	"rabbitonce/proxy/output"
)

// ErrBreaksOrder refuses a retry that would leave out dead letters of an ordered queue. Scan.LeftOut describes them.
var ErrBreaksOrder error = output.RefusedError{Text: "nothing was retried: the queue has ORDERING, " +
	"so no dead letter may overtake one that is left out. First mark as done or discard those whose work is done. " +
	"Then retry the rest together, which keeps their order. A retry by their names leaves none out"}

// Select returns the selected dead letters, whose names an action then takes. It adds the twins of unknown outcomes.
//
// For a retry, it leaves out an unknown outcome that shares its ID with another selected dead letter, unless it is selected
// by name. With a list, it leaves out an unknown outcome that shares its value with a different event, even with an
// unknown outcome that is not selected. It can return ErrBreaksOrder, and with Selector.Except a SeveralEventsError.
// With Selector.Round, it refuses what the Verdict on the list does not allow.
func (q *Queue) Select(ctx context.Context, selector letter.Selector, onProgress ProgressFunc) (Selection, Scan, error) {
	return q.newSelecting(selector).run(ctx, onProgress)
}

// SelectDone is Select for MarkDone. With a list, it leaves out all different events that share a value, and can return
// a SeveralEventsError. The result's Members are complete.
func (q *Queue) SelectDone(ctx context.Context, selector letter.Selector, onProgress ProgressFunc) (Selection, Scan, error) {
	selecting := q.newSelecting(selector)
	selecting.forDone = true
	return selecting.run(ctx, onProgress)
}

// SelectDiscard is Select for Discard. It adds only twins that are younger than a selected one, so that deleting the dead
// letter of a resend keeps the original.
func (q *Queue) SelectDiscard(ctx context.Context, selector letter.Selector, onProgress ProgressFunc) (Selection, Scan, error) {
	selecting := q.newSelecting(selector)
	selecting.forDiscard = true
	return selecting.run(ctx, onProgress)
}

// selecting is one pass that makes a Selection.
type selecting struct {
	queue    *Queue
	selector letter.Selector
	guard    *letter.Guard
	sieve    *sieve

	forDone    bool
	forDiscard bool

	accepts func(republish.DeadLetter) (bool, error) // if not nil, it can refuse a selected dead letter
	refused []namesake                               // they stay in the selection until the end, because they may share a value

	selected   Selection
	byValue    namesakes
	unselected namesakes // with a list: the unknown outcomes that do not meet the other conditions, by value
	allTwins   []twin    // of the whole queue
}

// twin is a dead letter that can have twins.
type twin struct {
	key, name letter.Name
	deadAt    time.Time
}

func (q *Queue) newSelecting(selector letter.Selector) *selecting {
	s := &selecting{
		queue:      q,
		selector:   selector,
		guard:      cmp.Or(selector.Guard, &letter.Guard{}),
		sieve:      q.newSieve(selector),
		byValue:    namesakes{},
		unselected: namesakes{},
		selected: Selection{
			Names:      letter.Names{},
			MissingIDs: slices.Compact(slices.Sorted(slices.Values(selector.IDs))),
			byID:       namesakes{},
			searches:   q.Searches(),
		},
	}
	s.sieve.onRead = s.note
	return s
}

func (s *selecting) run(ctx context.Context, onProgress ProgressFunc) (Selection, Scan, error) {
	scan, err := s.queue.browseStored(ctx, s.sieve, noLimit, onProgress, s.add)

	list := s.sieve.list
	listIsProof := list != nil && (s.forDone || s.selector.Except)
	if err == nil && listIsProof {
		if err := list.events.check(s.selector.By); err != nil {
			return Selection{}, scan, err
		}
	}

	for _, dead := range s.refused {
		s.selected.remove(dead)
	}
	if list != nil {
		s.leaveOutSharedValues(listIsProof)
	}
	if s.guard.AsksForUnknownOutcomes(s.selector) {
		s.leaveOutSharedIDs()
	}
	s.selected.Members = slices.DeleteFunc(s.selected.Members, func(m Member) bool { return !s.selected.Names[m.Name] })
	s.addTwins()

	s.report(&scan)

	if err == nil && list != nil {
		if err := scan.List.refusal(s.selector.Except); err != nil {
			return Selection{}, Scan{Held: scan.Held}, err // what it would have left out does not matter yet
		}
	}
	if err == nil && s.guard.Ordered && len(scan.LeftOut) > 0 {
		return Selection{}, scan, ErrBreaksOrder
	}
	return s.selected, scan, err
}

// report adds what was left out to the result of the pass.
func (s *selecting) report(scan *Scan) {
	list := s.sieve.list
	if list == nil {
		s.sieve.report(scan)
		return
	}

	for _, member := range list.leftOut {
		s.sieve.doubts[member.Doubt]++
	}
	s.sieve.report(scan)
	scan.List.LeftOut = list.leftOut
}

func (s *selecting) add(dead republish.DeadLetter) error {
	selected := &s.selected
	if isCopy := !selected.add(dead); isCopy {
		return nil
	}

	selected.MissingIDs = slices.DeleteFunc(selected.MissingIDs, func(id string) bool { return id == dead.ID })
	if s.guard.IsOld(dead) && !s.selector.Except { // the query has covered the work of a resend
		selected.old++
	}
	if s.guard.AsksForUnknownOutcomes(s.selector) || len(s.selector.IDs) > 0 {
		selected.byID.add(dead.ID, dead)
	}

	hasList := s.selector.List != nil
	if hasList || s.forDone || len(selected.Members) < maxMembers {
		value := s.queue.valueOf(dead, s.selector.By)
		selected.Members = append(selected.Members, memberOf(dead, value))
		if hasList {
			s.byValue.add(value, dead)
		}
	}

	if s.accepts == nil {
		return nil
	}

	accepted, err := s.accepts(dead)
	if !accepted {
		s.refused = append(s.refused, namesakeOf(dead))
	}
	return err
}

// note remembers what any dead letter of the queue can mean for the selected ones.
func (s *selecting) note(dead republish.DeadLetter) {
	if key, canHaveTwins := letter.TwinKey(dead); canHaveTwins {
		s.allTwins = append(s.allTwins, twin{key: key, name: letter.NameOf(dead), deadAt: dead.DeadAt})
	}

	mayExplainValue := s.selector.List != nil && letter.HasReason(dead, dedup.ReasonUnknownOutcome)
	if mayExplainValue && s.selector.Match(dead) != letter.Selected {
		s.unselected.add(s.queue.valueOf(dead, s.selector.By), dead)
	}
}

// addTwins adds the names of the selected dead letters' twins, whatever the selector says of those.
func (s *selecting) addTwins() {
	slices.SortStableFunc(s.allTwins, func(a, b twin) int { return a.deadAt.Compare(b.deadAt) })
	reached := letter.Names{} // the keys of which a selected twin has been passed

	for _, twin := range s.allTwins {
		if s.selected.Names[twin.name] {
			reached[twin.key] = true
		}

		if s.selected.twinKeys[twin.key] && (reached[twin.key] || !s.forDiscard) {
			s.selected.Names[twin.name] = true
			delete(s.sieve.twinDoubts, twin.key)
		} else if s.selected.leftOutKeys[twin.key] {
			delete(s.selected.Names, twin.name)
		}
	}
}

// leaveOutSharedValues leaves out different events with one value: all of them, or only the unknown outcomes.
func (s *selecting) leaveOutSharedValues(all bool) {
	refused := letter.Names{}
	for _, dead := range s.refused {
		refused[dead.name] = true
	}

	for value, shared := range s.byValue.ofDifferentEvents(s.unselected) {
		isInDoubt := all || shared.reason == dedup.ReasonUnknownOutcome.String()
		if isInDoubt && !refused[shared.name] {
			s.leaveOut(shared, value, letter.DoubtSharedValue)
		}
	}
}

func (s *selecting) leaveOutSharedIDs() {
	for _, shared := range s.selected.byID.unknownAmongOthers() {
		if s.selected.Names[shared.name] { // otherwise it is left out for its value
			s.leaveOut(shared, "", letter.DoubtSharedID)
		}
	}
}

func (s *selecting) leaveOut(dead namesake, value string, doubt letter.Doubt) {
	s.selected.remove(dead)

	list := s.sieve.list
	if list == nil {
		s.sieve.doubts[doubt]++
		return
	}

	member := Member{Name: dead.name, ID: republish.Shorten(dead.id), Value: republish.Shorten(value)}
	list.leftOut = append(list.leftOut, LeftOutMember{Member: member, Doubt: doubt})
}
